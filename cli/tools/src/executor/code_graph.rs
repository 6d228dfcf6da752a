//! The tools that ask the lent code graph: `query_code`, `refactor`, and `read_docs` for dependencies.
//!
//! Sources are read for each call, as they are then and under its restrictions.

use aiex_contract::ClosedFiles;
use aiex_project::{ProjectError, WalkFilter, WorkspacePath, walk};
use aiex_tool_calls::{QueryCode, ReadDocs, Refactor};

use super::Executor;
use crate::{
    CodeAnalysis, PlannedRefactoring, SourceTexts,
    access_log::AccessLog,
    error::{Error, Result},
};

/// Code, and the texts that may name it.
const SOURCES: [&str; 7] = [".leex", ".ex", ".exs", ".heex", ".eex", ".md", ".livemd"];
/// Directories of a dependency that define none of its modules.
const NO_MODULES: &[&str] = &[".git", "_build", "node_modules", "assets", "priv", "guides"];
/// Unreadable sources that an answer names.
const UNREAD_NAMED_MAX: usize = 5;
const PACKAGE_FILES_NAMED_MAX: usize = 40;

/// The project's sources, and what is missing among them.
struct ReadSources {
    texts: SourceTexts,
    closed: ClosedFiles,
    unread: Vec<String>,
}

impl Executor {
    pub(super) fn query_code(&self, wanted: &QueryCode, trail: &mut AccessLog) -> Result<String> {
        let sources = self.read_sources(trail)?;
        sources.check_open(&wanted.target)?;
        let answer =
            self.analysis()?
                .query(wanted, &sources.texts, &self.build_facts(&sources.texts));
        let answer = answer.map_err(|said| sources.refusal(said))?;
        Ok(sources.noted(answer))
    }

    pub(super) fn plan_refactoring(
        &self,
        wanted: &Refactor,
        trail: &mut AccessLog,
    ) -> Result<PlannedRefactoring> {
        let sources = self.read_sources(trail)?;
        sources.check_open(&wanted.target)?;
        let planned = self.analysis()?.refactor(wanted, &sources.texts);
        let mut planned = planned.map_err(|said| sources.refusal(said))?;
        planned.summary = sources.noted(planned.summary);
        Ok(planned)
    }

    pub(super) fn read_docs(&self, wanted: &ReadDocs, trail: &mut AccessLog) -> Result<String> {
        if let Some(text) = self.docs_of_dependency(wanted, trail)? {
            return Ok(text);
        }
        self.installed_docs(wanted, trail)
    }

    fn docs_of_dependency(
        &self,
        wanted: &ReadDocs,
        trail: &mut AccessLog,
    ) -> Result<Option<String>> {
        let (root, target) = (self.workspace.project(), wanted.parts());
        let Some(deps) = self.dependencies(&WorkspacePath::root()) else {
            return Ok(None);
        };
        let files = walk(root, &deps, WalkFilter::AllBut(NO_MODULES))?.files;
        if let Some(text) = self.package_overview(&deps, wanted.target.trim(), &files) {
            trail.allowed("read", deps.as_str(), text.len() as u64);
            return Ok(Some(text));
        }
        if let Some(name) = target.module.strip_prefix(':') {
            let end = format!("/{name}.erl");
            let found = files.iter().find(|it| it.as_str().ends_with(&end));
            return Ok(found.map(|path| {
                format!("It is written in Erlang; its documentation is in its source. Read {path}")
            }));
        }
        let last = target.module.rsplit('.').next().unwrap_or_default();
        let (head, usual) = (format!("{last} do"), format!("/{}.ex", last.to_lowercase()));
        let mut sources = Vec::from_iter(files.iter().filter(|it| it.as_str().ends_with(".ex")));
        sources.sort_by_key(|path| !path.as_str().replace('_', "").ends_with(&usual));
        for path in sources {
            let Some(file) = root
                .read_text(path)
                .ok()
                .filter(|it| it.content.contains(&head))
            else {
                continue;
            };
            let analysis = self.analysis()?;
            if let Some(text) =
                analysis.documentation(target, wanted.source, path.as_str(), &file.content)
            {
                trail.allowed("read", path.as_str(), file.content.len() as u64);
                return Ok(Some(self.package_line(&deps, path) + &text));
            }
        }
        Ok(None)
    }

    /// Where to start reading a package; `None` when no dependency has this name.
    fn package_overview(
        &self,
        deps: &WorkspacePath,
        name: &str,
        files: &[WorkspacePath],
    ) -> Option<String> {
        let mut own = Vec::from_iter(files.iter().filter(|it| {
            it.relative_to(deps)
                .split_once('/')
                .is_some_and(|(package, file)| {
                    package == name && [".md", ".ex", ".erl"].iter().any(|end| file.ends_with(end))
                })
        }));
        own.sort_by_key(|it| it.as_str().matches('/').count());
        let version = self.package_line(deps, own.first()?);
        let named = Vec::from_iter(
            own.iter()
                .take(PACKAGE_FILES_NAMED_MAX)
                .map(|it| it.as_str()),
        );
        Some(format!(
            "{version}This is a package. Ask for one of its modules, or read a file ({} of {}):\n{}",
            named.len(),
            own.len(),
            named.join("\n")
        ))
    }

    /// `ecto 3.13.2`; only a package of Hex says its version.
    fn package_line(&self, deps: &WorkspacePath, path: &WorkspacePath) -> String {
        let name = path.relative_to(deps).split('/').next().unwrap_or_default();
        let metadata = deps.child(name).child("hex_metadata.config");
        let metadata = self.workspace.project().read_text(&metadata).ok();
        let version = metadata.as_ref().and_then(|file| {
            let (_, rest) = file.content.split_once(r#"{<<"version">>,<<""#)?;
            rest.split('"').next()
        });
        format!("{name} {}\n", version.unwrap_or("as it is in deps"))
    }

    fn analysis(&self) -> Result<&dyn CodeAnalysis> {
        self.analysis.as_deref().ok_or_else(|| Error::Analysis {
            said: "this client does not support code graph tools".to_owned(),
        })
    }

    fn read_sources(&self, trail: &mut AccessLog) -> Result<ReadSources> {
        let root = self.workspace.project();
        let mut found = walk(root, &WorkspacePath::root(), WalkFilter::Sources)?;
        if found.truncated {
            let said = "the project has too many files for its code graph".to_owned();
            return Err(Error::Analysis { said });
        }
        found
            .files
            .retain(|path| SOURCES.iter().any(|end| path.as_str().ends_with(end)));
        let mut sources = ReadSources {
            closed: self.rules.closed(root.location(), found.files.iter()),
            unread: found.unreadable.iter().map(ToString::to_string).collect(),
            texts: SourceTexts::new(),
        };
        for path in &found.files {
            match root.read_text(path) {
                Ok(file) => drop(sources.texts.insert(path.to_string(), file.content)),
                Err(ProjectError::Restricted { .. }) => {}
                Err(_) => sources.unread.push(path.to_string()),
            }
        }
        let bytes: usize = sources.texts.values().map(String::len).sum();
        let files = format!("{} files read", sources.texts.len());
        trail.allowed_with("search", ".", files, bytes as u64);
        Ok(sources)
    }
}

impl ReadSources {
    fn check_open(&self, target: &str) -> Result<()> {
        self.closed
            .denial(target)
            .map_or(Ok(()), |said| Err(Error::Analysis { said }))
    }

    fn refusal(&self, said: String) -> Error {
        let said = self.noted(said).trim_end().to_owned();
        Error::Analysis { said }
    }

    fn noted(&self, answer: String) -> String {
        let mut answer = self.closed.noted(answer);
        if !self.unread.is_empty() {
            let named = self.unread[..self.unread.len().min(UNREAD_NAMED_MAX)].join(", ");
            let count = self.unread.len();
            answer += &format!(
                "\n[{count} left out, as unreadable, not UTF-8 or above 4 MiB: {named}]\n"
            );
        }
        answer
    }
}
