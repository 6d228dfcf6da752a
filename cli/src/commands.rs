//! One file for a command, or for the few about one thing; this one only routes.

mod analyze_code;
mod analyze_migrations;
mod analyze_tests;
mod approval_rules;
mod approvals;
mod archive_session;
mod ask;
mod attach_session;
mod check_servers;
mod checkpoints;
mod compact_session;
mod compare_session;
mod complete;
mod create_backup;
mod create_budget;
mod create_config;
mod create_index;
mod create_key;
mod create_memory;
mod create_module;
mod create_note;
mod create_price;
mod create_project;
mod create_team;
mod create_tests;
mod create_token;
mod decommission_node;
mod doctor;
mod drain_node;
mod erase_sessions;
mod erasure;
mod explain_code;
mod export_audit;
mod export_session;
mod feature_level;
mod fork_session;
mod grants;
mod import_prices;
mod import_session;
mod incomplete;
mod integrations;
mod json_replies;
mod left_turn;
mod list_audit;
mod list_budgets;
mod list_keys;
mod list_models;
mod list_nodes;
mod list_prices;
mod list_refusals;
mod list_sessions;
mod list_shards;
mod list_teams;
mod list_templates;
mod list_tokens;
mod login;
mod man;
mod mcp_servers;
mod new_file;
mod open_console;
mod policy;
mod refactor_code;
mod release_budgets;
mod remove_budget;
mod remove_member;
mod replay_session;
mod report_compliance;
mod report_diagnostics;
mod restore_checkpoint;
mod restore_quorum;
mod resume_session;
mod review_changes;
mod review_tests;
mod revoke_key;
mod revoke_token;
mod rewind_session;
mod rotate_keys;
mod run_command;
mod saved_file;
mod send_session;
mod serve_acp;
mod serve_hook;
mod serve_mcp;
mod serve_stdio;
mod serve_worker;
mod set_cluster;
mod set_template;
mod show_audit;
mod show_budget;
mod show_cluster;
mod show_conflicts;
mod show_context;
mod show_cost;
mod show_keys;
mod show_local;
mod show_metrics;
mod show_node;
mod show_node_profile;
mod show_session;
mod show_status;
mod show_template;
mod show_usage;
mod show_worker;
mod start_local;
mod stop_local;
mod take_session;
mod test_measurement;
mod undo;
mod unknown_names;
mod update_session;
mod update_tests;
mod verify_audit;
mod verify_changes;
mod version;
mod watch_session;

use crate::args::workers::{PublishWhat, SendWhat, TakeWhat};
use crate::args::{
    AnalyzeWhat, ArchiveWhat, AttachWhat, CancelWhat, Command, CompactWhat, CompareWhat,
    CreateWhat, DecommissionWhat, DrainWhat, EraseWhat, ExplainWhat, ExportWhat, ForkWhat,
    ImportWhat, ListWhat, ProveWhat, RefactorWhat, ReleaseWhat, RemoveWhat, RenameWhat, ReplayWhat,
    ReportWhat, RequestWhat, RestoreWhat, ResumeWhat, ReviewWhat, RevokeWhat, RewindWhat,
    RotateWhat, RunWhat, ServeWhat, SetWhat, ShareWhat, ShowWhat, SteerWhat, TagWhat,
    UnarchiveWhat, UpdateWhat, VerifyWhat,
};
use crate::chat;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::output;
use clap::error::ErrorKind;

/// True for a command that goes on for as long as somebody reads.
pub(crate) const fn is_stream(command: &Command) -> bool {
    match command {
        Command::Chat(_) | Command::Attach(_) | Command::Watch(_) | Command::Serve(_) => true,
        Command::Test(args) => args.watch,
        Command::Verify(VerifyWhat::Changes(args)) => args.watch,
        _ => false,
    }
}

/// Runs the command and says how it ended.
#[allow(clippy::too_many_lines, reason = "a flat list, one arm for each verb")]
pub(crate) fn run(invocation: &Invocation, command: Command) -> Result<Exit, Error> {
    create_config::offer(invocation, &command)?;
    feature_level::offer(invocation, &command)?;
    left_turn::offer(invocation, &command)?;
    match command {
        Command::Chat(args) => chat::run(invocation, &args),
        Command::Attach(AttachWhat::Session(args)) => attach_session::run(invocation, &args),
        Command::Share(ShareWhat::Session(args)) => update_session::share(invocation, args),
        Command::Rename(RenameWhat::Session { title }) => {
            update_session::rename(invocation, &title)
        }
        Command::Steer(SteerWhat::Turn { text }) => update_session::steer(invocation, &text),
        Command::Compact(CompactWhat::Session(args)) => compact_session::run(invocation, &args),
        Command::Unarchive(UnarchiveWhat::Session(args)) => {
            update_session::unarchive(invocation, &args)
        }
        Command::Cancel(CancelWhat::Turn) => update_session::cancel(invocation),
        Command::Approve(call) => approvals::decide(invocation, call, true),
        Command::Deny(call) => approvals::decide(invocation, call, false),
        Command::Request(RequestWhat::Approval { from, within }) => {
            approvals::request(invocation, &from, within)
        }
        Command::Run(RunWhat::Command { argv, outside }) => {
            run_command::run(invocation, &argv, outside)
        }
        Command::Rewind(RewindWhat::Session(args)) => rewind_session::run(invocation, &args),
        Command::Replay(ReplayWhat::Session { file }) => replay_session::run(invocation, &file),
        Command::Restore(what) => restore(invocation, what),
        Command::Tag(TagWhat::Checkpoint { checkpoint, tag }) => {
            checkpoints::tag(invocation, &checkpoint, &tag)
        }
        Command::Compare(CompareWhat::Checkpoint { from, to }) => {
            checkpoints::compare(invocation, &from, to.as_deref())
        }
        Command::Compare(CompareWhat::Session { first, second }) => {
            compare_session::run(invocation, &first, second.as_deref())
        }
        Command::Ask(args) => ask::run(invocation, args),
        Command::Explain(ExplainWhat::Code(args)) => explain_code::run(invocation, args),
        Command::Analyze(AnalyzeWhat::Code(args)) => analyze_code::run(invocation, &args),
        Command::Analyze(AnalyzeWhat::Migrations) => analyze_migrations::run(invocation),
        Command::Analyze(AnalyzeWhat::Tests(args)) => analyze_tests::run(invocation, &args),
        Command::Refactor(args) => match args.what {
            RefactorWhat::Code(code) => refactor_code::run(invocation, code.how, code.keep_failed),
        },
        Command::Create(what) => {
            let names = unknown_names::named_by(&what);
            create(invocation, what).inspect(|_| unknown_names::warn(invocation, names))
        }
        Command::Update(UpdateWhat::Tests(args)) => update_tests::run(invocation, args),
        Command::Review(ReviewWhat::Changes(args)) => review_changes::run(invocation, &args),
        Command::Review(ReviewWhat::Tests(args)) => review_tests::run(invocation, &args),
        Command::Open(what) => open_console::run(invocation, what),
        Command::Watch(what) => watch_session::run(invocation, what),
        Command::Undo(args) => undo::run(invocation, &args),
        Command::List(what) => list(invocation, what),
        Command::Show(what) => show(invocation, what),
        Command::Resume(ResumeWhat::Session(args)) => resume_session::run(invocation, &args),
        Command::Fork(ForkWhat::Session(args)) => fork_session::run(invocation, args),
        Command::Export(ExportWhat::Checkpoint { checkpoint, output }) => {
            checkpoints::export(invocation, &checkpoint, &output)
        }
        Command::Export(ExportWhat::Audit { directory }) => {
            export_audit::run(invocation, &directory)
        }
        Command::Export(ExportWhat::Session(args)) => export_session::run(invocation, &args),
        Command::Import(ImportWhat::Session(args)) => import_session::run(invocation, &args),
        Command::Import(ImportWhat::Prices(args)) => import_prices::run(invocation, &args),
        Command::Archive(ArchiveWhat::Session(args)) => archive_session::run(invocation, &args),
        Command::Remove(RemoveWhat::Server { name }) => mcp_servers::remove(invocation, &name),
        Command::Remove(RemoveWhat::Integration(args)) => integrations::remove(invocation, &args),
        Command::Remove(RemoveWhat::Hold { name }) => erasure::set_hold(invocation, &name, true),
        Command::Remove(RemoveWhat::Tag { name }) => checkpoints::untag(invocation, &name),
        Command::Remove(RemoveWhat::Budget { name }) => remove_budget::run(invocation, name),
        Command::Remove(RemoveWhat::Member { user, team }) => {
            remove_member::run(invocation, &user, team)
        }
        Command::Revoke(RevokeWhat::Grant(args)) => grants::revoke(invocation, &args),
        Command::Revoke(RevokeWhat::Rule { id }) => approval_rules::revoke(invocation, &id),
        Command::Revoke(RevokeWhat::Token { id }) => revoke_token::run(invocation, id),
        Command::Revoke(RevokeWhat::Tokens { user }) => revoke_token::of_user(invocation, &user),
        Command::Revoke(RevokeWhat::Key { name }) => revoke_key::run(invocation, name),
        Command::Rotate(RotateWhat::Keys(args)) => rotate_keys::run(invocation, &args),
        Command::Drain(DrainWhat::Node(args)) => drain_node::run(invocation, args),
        Command::Decommission(DecommissionWhat::Node(args)) => {
            decommission_node::run(invocation, args)
        }
        Command::Set(what) => set(invocation, what),
        Command::Release(ReleaseWhat::Budgets { node }) => release_budgets::run(invocation, node),
        Command::Report(ReportWhat::Diagnostics { file }) => {
            report_diagnostics::run(invocation, file)
        }
        Command::Report(ReportWhat::Compliance { directory, since }) => {
            report_compliance::run(invocation, &directory, since)
        }
        Command::Login {
            device,
            id_token_stdin,
        } => login::login(invocation, device, id_token_stdin),
        Command::Logout => login::logout(invocation),
        Command::Verify(VerifyWhat::Changes(args)) => verify_changes::run(invocation, &args),
        Command::Test(args) => verify_changes::test(invocation, &args.into()),
        Command::Verify(VerifyWhat::Audit(args)) => verify_audit::run(invocation, &args),
        Command::Prove(ProveWhat::Audit { directory, record }) => {
            verify_audit::prove(invocation, &directory, record)
        }
        Command::Erase(EraseWhat::Session { id, reason, yes }) => {
            erasure::erase(invocation, &id, reason, yes)
        }
        Command::Erase(EraseWhat::Sessions(args)) => erase_sessions::run(invocation, &args),
        Command::Serve(ServeWhat::Stdio) => serve_stdio::run(invocation),
        Command::Serve(ServeWhat::Acp) => serve_acp::run(invocation),
        Command::Serve(ServeWhat::Mcp {
            read_only,
            integration,
        }) => serve_mcp::run(invocation, read_only, integration),
        Command::Serve(ServeWhat::Hook(args)) => serve_hook::run(invocation, &args),
        Command::Serve(ServeWhat::Worker { launch }) => serve_worker::run(invocation, &launch),
        Command::Send(SendWhat::Session(args)) => send_session::run(invocation, &args),
        Command::Take(TakeWhat::Session(args)) => take_session::run(invocation, &args),
        Command::Publish(PublishWhat::Session(args)) => show_worker::publish(invocation, &args),
        Command::Start(_) => start_local::run(invocation),
        Command::Stop(_) => stop_local::run(invocation),
        Command::Doctor { report } => doctor::run(invocation, report),
        Command::Complete(args) => complete::run(&invocation.output, &args),
        Command::Version { check } => version::run(invocation, check),
        Command::Man(args) => man::run(&invocation.output, &args),
    }
}

fn create(invocation: &Invocation, what: CreateWhat) -> Result<Exit, Error> {
    match what {
        CreateWhat::Project(args) => create_project::run(invocation, &args),
        CreateWhat::Module(args) => create_module::run(invocation, args),
        CreateWhat::Tests(args) => create_tests::run(invocation, args),
        CreateWhat::Index(args) => create_index::run(invocation, &args),
        CreateWhat::Note(args) => create_note::run(invocation, args),
        CreateWhat::Config(args) => create_config::run(invocation, &args),
        CreateWhat::Memory(args) => create_memory::run(invocation, &args),
        CreateWhat::Checkpoint(args) => checkpoints::create(invocation, &args),
        CreateWhat::Grant(args) => grants::create(invocation, &args),
        CreateWhat::Rule(args) => approval_rules::create(invocation, args),
        CreateWhat::Server(args) => mcp_servers::create(invocation, args),
        CreateWhat::Integration(args) => integrations::create(invocation, &args),
        CreateWhat::Token(args) => create_token::run(invocation, args),
        CreateWhat::Backup(args) => create_backup::run(invocation, &args),
        CreateWhat::Budget(args) => create_budget::run(invocation, &args),
        CreateWhat::Price(args) => create_price::run(invocation, args),
        CreateWhat::Team(args) => create_team::run(invocation, &args),
        CreateWhat::Hold { name } => erasure::set_hold(invocation, &name, false),
        CreateWhat::Key(args) => create_key::run(invocation, args),
    }
}

fn restore(invocation: &Invocation, what: RestoreWhat) -> Result<Exit, Error> {
    match what {
        RestoreWhat::Checkpoint {
            checkpoint,
            before,
            change,
        } => restore_checkpoint::run(invocation, &checkpoint, before, change),
        RestoreWhat::Quorum { lost, yes } => restore_quorum::run(invocation, &lost, yes),
    }
}

fn list(invocation: &Invocation, what: ListWhat) -> Result<Exit, Error> {
    match what {
        ListWhat::Sessions(args) => list_sessions::run(invocation, &args),
        ListWhat::Approvals => approvals::list(invocation),
        ListWhat::Checkpoints => checkpoints::list(invocation),
        ListWhat::Grants => grants::list(invocation),
        ListWhat::Rules => approval_rules::list(invocation),
        ListWhat::Servers { check: false } => mcp_servers::list(invocation),
        ListWhat::Servers { check: true } => check_servers::run(invocation),
        ListWhat::Refusals(args) => list_refusals::run(invocation, &args),
        ListWhat::Models => list_models::run(invocation),
        ListWhat::Nodes => list_nodes::run(invocation),
        ListWhat::Shards => list_shards::run(invocation),
        ListWhat::Tokens => list_tokens::run(invocation),
        ListWhat::Budgets => list_budgets::run(invocation),
        ListWhat::Prices { history } => list_prices::run(invocation, history),
        ListWhat::Teams => list_teams::run(invocation),
        ListWhat::Audit(args) => list_audit::run(invocation, args),
        ListWhat::Keys => list_keys::run(invocation),
        ListWhat::Templates => list_templates::run(invocation),
    }
}

fn set(invocation: &Invocation, what: SetWhat) -> Result<Exit, Error> {
    match what {
        SetWhat::Cluster(args) => set_cluster::run(invocation, args),
        SetWhat::Policy(args) => policy::set(invocation, &args),
        SetWhat::Template(args) => set_template::run(invocation, args),
    }
}

fn show(invocation: &Invocation, what: ShowWhat) -> Result<Exit, Error> {
    match what {
        ShowWhat::Session(args) => show_session::run(invocation, &args),
        ShowWhat::Context(args) => show_context::run(invocation, args),
        ShowWhat::Node(args) if args.profile => show_node_profile::run(invocation, args),
        ShowWhat::Node(args) => show_node::run(invocation, args.id),
        ShowWhat::Checkpoint { checkpoint } => checkpoints::show(invocation, &checkpoint),
        ShowWhat::Status(turn) => show_status::run(invocation, turn.model.as_deref()),
        ShowWhat::Cost { steps } => show_cost::run(invocation, steps),
        ShowWhat::Conflicts(args) => show_conflicts::run(invocation, &args),
        ShowWhat::Metrics(args) => show_metrics::run(invocation, &args),
        ShowWhat::Worker(args) => show_worker::run(invocation, &args),
        ShowWhat::Cluster => show_cluster::run(invocation),
        ShowWhat::Local => show_local::run(invocation),
        ShowWhat::Budget { name } => show_budget::run(invocation, &name),
        ShowWhat::Usage(args) => show_usage::run(invocation, &args),
        ShowWhat::Audit { keys } => show_audit::run(invocation, keys),
        ShowWhat::Policy { at } => policy::show(invocation, at),
        ShowWhat::Token => login::show_token(invocation),
        ShowWhat::Keys => show_keys::run(invocation),
        ShowWhat::Template(args) => show_template::run(invocation, args),
    }
}

/// Prints help and versions on stdout, and what is wrong with the command line on stderr.
pub(crate) fn refuse_usage(refusal: &clap::Error, wants_json: bool) -> Exit {
    let text = refusal.render();
    match refusal.kind() {
        ErrorKind::DisplayHelp | ErrorKind::DisplayVersion => output::plain_out(&text.to_string()),
        ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
            output::plain_err(&text.to_string());
            Exit::Usage
        }
        _ => {
            let text = text.to_string();
            let text = text.trim_start_matches("error: ").trim_end();
            let (message, hint) = match text.split_once("\n\n") {
                Some((message, rest)) => (message, rest),
                None => (text, ""),
            };
            let hint = hint.replace(
                "For more information, try '--help'.",
                "hint: try the same with --help",
            );
            output::plain_err(&format!("error[usage]: {message}\n\n{}", hint.trim_start()));
            if wants_json {
                let object = serde_json::json!({"error": {
                    "code": "usage", "message": message, "hint": "try the same with --help",
                }});
                output::plain_out(&format!("{object}\n"));
            }
            Exit::Usage
        }
    }
}
