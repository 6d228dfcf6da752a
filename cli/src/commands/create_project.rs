//! `aiex create project NAME`: a new Mix project from templates, checked with Mix, on this machine alone.

mod cleanup;
mod mix;
mod phoenix;
mod report;
mod target_directory;

use crate::approval::Questioner;
use crate::args::CreateProject;
use crate::config::ProjectSettings;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::{Invocation, Workplace};
use crate::person::Person;
use crate::project::umbrella_around;
use aiex_analysis::project_gen::{self, GeneratedProject, ProjectRequest, ProjectShape};
use aiex_contract::Obstacle;
use aiex_executor::tool_host::Limits;
use aiex_executor::{Approver, Asking, CallQuestion};
use aiex_proto::code::ErrorCode;
use aiex_tool_calls::EditFiles;
use aiex_tools::ToolCall;
use cleanup::Traces;
use report::{Checked, ProjectGenerator, ProjectReport};
use std::fs::File;
use std::io::Write as _;
use target_directory::TargetDirectory;
use uuid::Uuid;

/// The tool that writes the files.
const TOOL: &str = EditFiles::NAME;

pub(super) fn run(invocation: &Invocation, args: &CreateProject) -> Result<Exit, Error> {
    let output = &invocation.output;
    let site = TargetDirectory::find(&invocation.environment.cwd, args.path())?;
    let mut project = generate(&site, args)?;
    let in_apps = site.directory.with_file_name("apps").join(&site.app);
    if site.umbrella.is_none() && umbrella_around(&in_apps).is_some() {
        output.warn(&format!(
            "{} is outside of the umbrella's `apps`, so Mix will not build it; for an application of the umbrella, name {}",
            site.app,
            in_apps.display()
        ));
    }
    let is_web = args.shape() == ProjectShape::Web;
    // phx.new would have to run inside an umbrella to join it
    let phoenix =
        (is_web && site.umbrella.is_none()).then(|| phoenix::generate(invocation, &project));
    let phoenix = phoenix.transpose()?.flatten();
    if let Some(files) = &phoenix {
        project.files = phoenix::shown(files);
    }
    let generator = match (&phoenix, is_web) {
        (Some(_), _) => ProjectGenerator::Phoenix,
        (None, true) => ProjectGenerator::Plug,
        (None, false) => ProjectGenerator::Mix,
    };
    let mut report = ProjectReport {
        path: args.path().display().to_string(),
        next: next(&project, &site, args, generator),
        generator,
        app: project.app.clone(),
        module: project.module.clone(),
        files: project.files.clone(),
        checked: None,
    };
    if !args.change.dry_run {
        let workplace = invocation.workplace_at(&site.directory)?;
        let write = write_call(&project);
        refuse_where_limited(&site)?;
        approve(invocation, &workplace, &project, &write, args.change.yes)?;
        let traces = prepare(&site, &project)?;
        report.checked = Some(if is_web {
            let own = project
                .files
                .iter()
                .map(|it| (it.path.clone(), it.content.clone().into_bytes()));
            write_unchecked(&site, phoenix.unwrap_or_else(|| own.collect()))?
        } else {
            output.progress("writing the project, compiling and testing it");
            let checked = mix::write_and_judge(invocation, &workplace, &site, write);
            output.rest();
            checked?
        });
        traces.keep();
    }
    output.either(&report, |theme| report.text(theme))?;
    let is_allowed = args.change.allow_unchecked || invocation.settings(None)?.allow_unchecked;
    if let (Some(Checked::NotRun(cause)), false) = (report.checked, is_allowed) {
        let remedy = "run aiex doctor to see what is missing".to_owned();
        let otherwise = "the project was kept; with --allow-unchecked this is not an error";
        let error = Error::unchecked_change(&Obstacle { cause, remedy }, otherwise);
        output.failure(error.code(), &error.to_string(), error.hint());
        return Ok(error.exit());
    }
    Ok(Exit::Done)
}

fn generate(site: &TargetDirectory, args: &CreateProject) -> Result<GeneratedProject, Error> {
    let way_up = site.way_up();
    let wanted = ProjectRequest {
        app: &site.app,
        module: args.module.as_deref(),
        shape: args.shape(),
        umbrella: way_up.as_deref(),
    };
    project_gen::create(&wanted).map_err(|error| {
        let hint = match error {
            aiex_analysis::GenerationError::NewModule(_) if args.module.is_none() => {
                "choose another directory, or name the module: --module MyShop"
            }
            _ => error.hint(),
        };
        Error::usage(error.to_string(), hint)
    })
}

/// Nothing can be compiled before the dependencies are fetched, which is left to the person.
fn write_unchecked(site: &TargetDirectory, files: phoenix::FileBytes) -> Result<Checked, Error> {
    for (path, bytes) in files {
        let path = site.directory.join(path);
        let written = File::create_new(&path).and_then(|mut file| file.write_all(&bytes));
        written.map_err(|error| Error::file("write", &path, &error))?;
    }
    Ok(Checked::NeedsDependencies("mix deps.get".to_owned()))
}

fn write_call(project: &GeneratedProject) -> ToolCall {
    let arguments = serde_json::json!({ "files": project.files, "verify": false });
    ToolCall {
        call_id: Uuid::new_v4().to_string(),
        name: TOOL.to_owned(),
        arguments: arguments.to_string(),
    }
}

/// An umbrella may forbid changes, also new applications.
fn refuse_where_limited(site: &TargetDirectory) -> Result<(), Error> {
    let Some(umbrella) = &site.umbrella else {
        return Ok(());
    };
    let settings = ProjectSettings::load(umbrella)?;
    let limits = Limits {
        is_plan: false,
        dry_run: false,
        read_only: settings.read_only,
        denied_tools: settings.deny_tools,
    };
    limits.refusal(TOOL).map_or(Ok(()), |reason| {
        let hint = "check read_only and deny_tools in the umbrella's .aiex.toml";
        Err(Error::refused(ErrorCode::PermissionDenied, reason, hint))
    })
}

/// Asks the person, as before every change.
fn approve(
    invocation: &Invocation,
    workplace: &Workplace,
    project: &GeneratedProject,
    call: &ToolCall,
    yes: bool,
) -> Result<(), Error> {
    let files = project
        .files
        .iter()
        .map(|file| (&*file.path, None, Some(&*file.content)));
    let question = CallQuestion {
        call: call.clone(),
        reason: String::new(),
        plan: Some(aiex_tools::planned_changes(files)),
        digest: String::new(),
        changes: Vec::new(),
        is_repeated: false,
        is_irreversible: false,
        open_needs: Vec::new(),
        cautions: Vec::new(),
        is_confined: false,
    };
    let has_person = !matches!(invocation.person, Person::Nobody);
    let mut approver = Approver::new(workplace.state.clone(), yes, has_person);
    let decision = match approver.at_once(&question)? {
        Some(decision) => decision,
        None => {
            let mut questioner = Questioner::new(invocation);
            questioner.ask(&Asking::Call(Box::new(question.clone())))?;
            let choice = invocation.block_on(async { Ok(questioner.answered().await) })?;
            approver.decide(&question, &choice)?
        }
    };
    if decision.granted {
        return Ok(());
    }
    let reason = decision.reason.trim_start_matches("denied: ");
    Err(Error::refused(
        ErrorCode::ApprovalDenied,
        format!("nothing was written: {reason}"),
        "look at the files with --dry-run, write them with --yes",
    ))
}

/// Makes the directories; the files are expected, so that they go with them if something fails.
fn prepare(site: &TargetDirectory, project: &GeneratedProject) -> Result<Traces, Error> {
    let mut traces = Traces::default();
    traces.make_directory(&site.directory)?;
    for directory in &project.directories {
        traces.make_directory(&site.directory.join(directory))?;
    }
    for file in &project.files {
        traces.expect_file(site.directory.join(&file.path))?;
    }
    Ok(traces)
}

/// What a newcomer does next.
fn next(
    project: &GeneratedProject,
    site: &TargetDirectory,
    args: &CreateProject,
    generator: ProjectGenerator,
) -> Vec<String> {
    let mut lines = Vec::new();
    if !site.is_here {
        lines.push(format!("cd {}", quoted(&args.path().display().to_string())));
    }
    if generator == ProjectGenerator::Phoenix {
        lines.extend(["mix setup", "mix test", "mix phx.server"].map(str::to_owned));
    } else if generator == ProjectGenerator::Plug {
        lines.extend(["mix deps.get", "mix test", "mix run --no-halt"].map(str::to_owned));
    } else if args.shape() == ProjectShape::Umbrella {
        lines.push(format!("aiex create project apps/{}", project.app));
    } else {
        let part = if project.module == "Cart" {
            "Item"
        } else {
            "Cart"
        };
        let module = format!("{}.{part}", project.module);
        lines.push("mix test".to_owned());
        lines.push(format!("aiex create module {module} --kind genserver"));
    }
    lines
}

/// As a shell takes it for one word.
fn quoted(path: &str) -> String {
    let plain = |c: char| c.is_alphanumeric() || "/._-+~".contains(c);
    if path.chars().all(plain) {
        path.to_owned()
    } else {
        format!("'{}'", path.replace('\'', "'\\''"))
    }
}

#[cfg(test)]
mod tests;
