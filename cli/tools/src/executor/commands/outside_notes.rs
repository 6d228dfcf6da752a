//! What the question says of a command that leaves the sandbox: what it starts, what it pushes, and what of that code is the session's.

use std::collections::BTreeSet;

use aiex_contract::ExtraAccess;
use aiex_project::git::query as git_query;
use aiex_project::{Root, SCRATCH, WalkFilter, WorkspacePath, walk};
use aiex_tool_calls::{RunCommand, edit::unified_diff, is_filter, starts_others};

use super::super::Executor;
use crate::{
    git_setup::GitSetup,
    git_words::{self, GitUse, has},
};

const PUSH: &str = include_str!("git_push.sh");
const FILES_NAMED_MAX: usize = 500;
/// They leave the sandbox only for a hook, a key or the network.
const PLAIN_SUBCOMMANDS: &str = "add branch checkout cherry-pick commit config fetch ls-remote merge mv pull push remote reset restore \
    revert rm stash switch tag worktree";

pub(super) struct OutsideNotes<'n> {
    tools: &'n Executor,
    access: &'n mut ExtraAccess,
}

impl<'n> OutsideNotes<'n> {
    pub(super) const fn new(tools: &'n Executor, access: &'n mut ExtraAccess) -> Self {
        Self { tools, access }
    }

    pub(super) fn of_command(&mut self, wanted: &RunCommand) {
        let parts = wanted.parts();
        let subcommands =
            Vec::from_iter(parts.iter().filter_map(|words| match words[0].as_str() {
                "git" if git_words::use_of(&words[1..]) <= GitUse::WritesFiles => Some("config"),
                "git" => git_words::subcommand(&words[1..]).map(|(name, _)| name),
                program => has("gh glab tea", program).then_some("any"),
            }));
        let runs_others = !wanted.env.is_empty()
            || !parts
                .iter()
                .all(|words| is_plain_git(words) || is_filter(words) || starts_others(words));
        match self
            .tools
            .git()
            .git_setup()
            .filter(|_| !subcommands.is_empty())
        {
            Some(setup) => {
                parts
                    .iter()
                    .filter(|words| words[0] == "git")
                    .for_each(|words| self.of_transfer(&setup, &words[1..]));
                if subcommands.contains(&"push")
                    && subcommands.iter().any(|name| !has("push config", name))
                {
                    self.say("That is the push as of now; the commands before it may change it.");
                }
                self.of_git(&setup, &subcommands, runs_others);
            }
            None if runs_others => self.of_session(),
            None => {}
        }
        if runs_others && !self.tools.config.policy.deny_list.unreadable.is_empty() {
            self.say("Your deny list does not hold there.");
        }
    }

    /// Says what the person's Git will start.
    pub(super) fn of_git(&mut self, setup: &GitSetup, subcommands: &[&str], runs_others: bool) {
        if subcommands.iter().any(|name| setup.signs_with(name)) {
            self.say("Git signs with your key.");
        }
        let hooks = Vec::from_iter(setup.hooks(subcommands).iter().map(|(name, _)| *name));
        if !hooks.is_empty() {
            self.say(&format!(
                "Git's hooks will run where they apply, and may run the project's code: {}.",
                hooks.join(", ")
            ));
        }
        let programs = setup.programs_of_repository();
        if !programs.is_empty() {
            self.say(&format!(
                "The repository's Git settings name programs: {}.",
                programs.join(", ")
            ));
        }
        let inner = Vec::from_iter(self.programs_of_inner_repositories());
        if !runs_others && hooks.is_empty() && programs.is_empty() && inner.is_empty() {
            return;
        }
        self.access.notes.extend(inner);
        self.of_session();
        let places = setup.places();
        let mut changes = self.tools.session_changes();
        changes.retain(|change| {
            places.iter().any(|place| {
                self.tools
                    .config
                    .project_root
                    .join(&change.path)
                    .starts_with(place)
            })
        });
        self.access.hooks_diff = changes
            .iter()
            .map(|change| {
                unified_diff(
                    &change.path,
                    change.before.as_deref(),
                    change.after.as_deref(),
                )
            })
            .collect();
    }

    /// Nobody knows which files a program will run, so all are named.
    fn of_session(&mut self) {
        let Some(record) = self.tools.session_record() else {
            return;
        };
        let base = self.tools.base();
        let scratch = Root::open(&record.scratch(), false)
            .and_then(|root| walk(&root, &WorkspacePath::root(), WalkFilter::AllBut(&[])));
        let mut files = Vec::from_iter(
            scratch
                .unwrap_or_default()
                .files
                .iter()
                .map(|path| format!("{SCRATCH}{path}")),
        );
        files.extend(BTreeSet::from_iter(base.paths().cloned()));
        let more = files.len().saturating_sub(FILES_NAMED_MAX);
        files.truncate(FILES_NAMED_MAX);
        files.extend((more > 0).then(|| format!("and {more} more")));
        if !files.is_empty() {
            self.say(&format!(
                "It may run what this session changed: {}.",
                files.join(", ")
            ));
        }
        if !base.is_whole {
            self.say("A part of the session ran elsewhere, so it may have changed other files.");
        } else if record.has_run_command() {
            self.say(
                "The session's commands may also have changed ignored files, such as dependencies.",
            );
        } else if files.is_empty() {
            self.say("This session has changed no file.");
        }
    }

    fn of_transfer(&mut self, setup: &GitSetup, words: &[String]) {
        match git_words::subcommand(words) {
            Some(("push", arguments)) if words[0] == "push" => self.of_push(setup, arguments),
            Some(("push", _)) => {
                self.say("With options before `push`, Aiex cannot tell what it pushes.");
            }
            Some(("fetch", arguments))
                if arguments
                    .iter()
                    .all(|word| !word.contains(':') && !word.starts_with("--up")) =>
            {
                self.say("The fetch only downloads: your branches and files stay as they are.");
            }
            _ => {}
        }
    }

    fn of_push(&mut self, setup: &GitSetup, arguments: &[String]) {
        if self.tools.has_unchecked_work() {
            self.say("The session's changes have not passed a whole check yet; one runs when the turn ends.");
        }
        let unrestricted = self.tools.under(&Default::default());
        let git = unrestricted.git();
        let planned = git.personal_git().and_then(|mut personal| {
            for rule in setup.address_rules() {
                git_query::add_setting(&mut personal.job.env, &rule.key, rule.value.clone());
            }
            git.run_git_script(personal.job, PUSH, arguments.to_vec())
        });
        let text = |name| {
            planned
                .as_ref()
                .ok()?
                .1
                .text(name)
                .filter(|text| !text.is_empty())
        };
        for address in text("address").unwrap_or_default().lines() {
            self.say(&format!("It pushes to {}.", without_login(address)));
        }
        let Some(plan) = text("plan") else {
            return self.say("Aiex cannot tell which commits it pushes, or what it overwrites.");
        };
        plan.lines()
            .for_each(|line| self.say(&format!("{line:.200}")));
        let is_forced = |word: &String| {
            word == "--force"
                || word == "--mirror"
                || word.starts_with('+')
                || word.starts_with('-') && !word.starts_with("--") && word.contains('f')
        };
        if arguments.iter().any(is_forced) {
            self.say("It is forced: it also OVERWRITES whatever others have pushed since your last fetch.");
        }
    }

    /// A command can make such a repository, and Git obeys its settings when it looks for changes there.
    fn programs_of_inner_repositories(&self) -> impl Iterator<Item = String> {
        let (root, found) = (
            &self.tools.config.project_root,
            walk(
                self.tools.workspace.project(),
                &WorkspacePath::root(),
                WalkFilter::Sources,
            )
            .unwrap_or_default(),
        );
        found
            .protected
            .into_iter()
            .filter(|it| it.as_str().ends_with("/.git"))
            .filter_map(|path| {
                let programs = GitSetup::read(
                    root,
                    &[root.join(path.as_str())],
                    &self.tools.config.variables,
                )?
                .programs_of_repository()
                .join(", ");
                (!programs.is_empty())
                    .then(|| format!("The settings in {path} name programs: {programs}."))
            })
    }

    fn say(&mut self, note: &str) {
        self.access.notes.push(note.to_owned());
    }
}

/// Git that starts no program which its words name.
fn is_plain_git(words: &[String]) -> bool {
    let names_program = |word: &String| {
        [
            "--exec",
            "--up",
            "--rec",
            "--strategy=",
            "--open",
            "--ext",
            "ext::",
        ]
        .iter()
        .any(|start| word.starts_with(start))
            || word == "-s"
    };
    matches!(words, [git, name, arguments @ ..] if git == "git"
        && (has(PLAIN_SUBCOMMANDS, name) && !arguments.iter().any(names_program) || git_words::shows_no_content(&words[1..])))
}

/// An address may hold a token.
fn without_login(address: &str) -> String {
    match address.split_once("://") {
        Some((scheme, rest)) if scheme.starts_with("http") => {
            format!("{scheme}://{}", rest.rsplit('@').next().unwrap_or(rest))
        }
        _ => address.to_owned(),
    }
}
