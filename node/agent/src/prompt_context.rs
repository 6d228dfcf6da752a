//! What a request is shown with: the project's files as they are now, facts, and what changed since it was shown.
//!
//! Looked up once, when a turn begins, and recorded with the turn's first call: from then on it stands there in every
//! prompt. So a later question finds the code of an earlier one, and no prompt rewrites the beginning of the one before.

mod near_copies;
mod relevant_files;
mod seen_files;

use crate::config::Tools;
use crate::prompt::{PromptInput, refused, template_failure};
use crate::prompt_facts::{self, Facts};

use crate::session_actor::ModelFailure;
use crate::small_model::SmallModel;
use aiex_context::{FileView, Hit, ProjectIndex, ProjectRules, Tokenizer, fitted_rules};
use aiex_llm::{PromptContext, Templates};
use aiex_session::{Content, RULES_SHORTENED, Shown};
pub(crate) use relevant_files::add_tests;
pub(crate) use seen_files::Seen;
use std::collections::BTreeMap;

/// What requests were shown with, by their place in the conversation.
pub(crate) type ShownWith = BTreeMap<usize, Vec<Shown>>;

const SYSTEM: &str = aiex_session::STANDING_KINDS[0];
const RULES: &str = aiex_session::STANDING_KINDS[1];
const SITUATION_CHARS_MAX: usize = 2_000;
/// Pieces of code that are looked for, and files that are shown.
const HITS_MAX: usize = 24;
const FILES_MAX: usize = 10;
/// Lines of the list of files; what lists more is `list_files`.
const PATHS_MAX: usize = 60;
/// The list of files takes at most this share of the prompt.
const SHARE: u32 = 20;
/// Below this much room no further file is worth its frame.
const FILE_TOKENS_MIN: u32 = 40;
/// Of a longer file the parts are shown that were found.
const WHOLE_TOKENS_MAX: u32 = 4_000;

/// What stands before the conversation, the same in all prompts until a new beginning.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Preamble {
    pub(crate) system: String,
    /// File and text.
    pub(crate) rules: Option<(String, String)>,
}

/// Takes what stands before the conversation out of what was shown. `begins` is the first message that is still there: rules
/// that came before it stand for all.
pub(crate) fn take_standing(shown: &mut ShownWith, begins: usize) -> Preamble {
    let mut standing = Preamble::default();
    for (index, with) in shown.iter_mut() {
        with.retain(|shown| match shown.kind.as_str() {
            SYSTEM if standing.system.is_empty() || *index < begins => {
                standing.system = shown.text.shown();
                false
            }
            RULES if standing.rules.is_none() || *index < begins => {
                standing.rules = Some((shown.source.clone(), shown.text.shown()));
                false
            }
            _ => true,
        });
    }
    standing
}

/// What is looked up for one request.
pub(crate) struct LookUp<'a> {
    pub(crate) templates: &'a Templates,
    pub(crate) index: Option<&'a ProjectIndex>,
    pub(crate) call: &'a PromptInput,
    pub(crate) tokenizer: Tokenizer,
    /// Tokens of the whole prompt.
    pub(crate) prompt_tokens: u32,
    /// The same in the model's own tokens.
    pub(crate) route_tokens_max: u32,
    pub(crate) seen: Seen,
    pub(crate) tools: Tools,
    pub(crate) now_unix_ms: i64,
}

impl LookUp<'_> {
    /// Gives what the request is shown with, in its order.
    ///
    /// # Errors
    /// The engine's refusal when the task is about something that is not there, and a template's failure.
    pub(crate) fn look(&self) -> Result<Vec<Shown>, ModelFailure> {
        let question = relevant_files::question_of(self.call, self.tools);
        let facts = self.index.map_or_else(
            || Ok(Facts::default()),
            |index| {
                prompt_facts::of_task(
                    index,
                    &self.call.task,
                    &question,
                    self.tokenizer,
                    self.prompt_tokens,
                )
            },
        );
        let facts = facts.map_err(|refusal| refused(refusal.message, refusal.hint))?;
        let (system, brief) = self.rendered(&facts)?;
        let mut shown = Vec::new();
        shown.extend(self.instructions(system));
        let small = SmallModel::of(self.tools);
        shown.extend(self.situation());
        if let Some(index) = self.index {
            shown.extend(self.rules(index));
            if let Some(function) = small.and_then(|it| it.only_excerpt(&self.call.task, index)) {
                shown.push(function);
                return Ok(shown);
            }
            shown.extend(self.paths(index));
            shown.extend(facts.examples);
            shown.extend(self.files(index, &question));
            shown.extend(self.folder_rules(index, &shown));
            shown.extend(self.changes(index));
        }
        if !brief.is_empty() && !self.seen.has_text(&brief) {
            shown.push(item("task", "template", "what is known of the task", brief));
        }
        shown.extend(small.and_then(|it| it.how_to_change(&self.call.task)));
        Ok(shown)
    }

    /// It stands with the request, as the system prompt must not change from day to day.
    fn situation(&self) -> Option<Shown> {
        let options = self
            .call
            .task
            .ask_options()
            .filter(|_| self.tools == Tools::All)?;
        let today = jiff::Timestamp::from_millisecond(self.now_unix_ms)
            .ok()?
            .strftime("%Y-%m-%d");
        let mut text = format!("Today is {today} (UTC).");
        if !options.situation.is_empty() {
            // after a compaction, this stands behind the summary of later work
            text += &format!(
                " The state before any work on this request:\n{:.SITUATION_CHARS_MAX$}",
                options.situation
            );
        }
        if options.answers_only {
            text += "\nNo tool can run for this request. Answer from what you were given.";
        }
        for command in &options.must_pass {
            text +=
                &format!("\nWhen you have answered, Aiex runs this, and it must pass: {command}");
        }
        Some(item(
            "task",
            "situation",
            "always",
            text.trim_end().to_owned(),
        ))
    }

    /// The rules of the directories that shown files are in.
    fn folder_rules(&self, index: &ProjectIndex, shown: &[Shown]) -> Vec<Shown> {
        let files = || shown.iter().filter(|it| it.kind == seen_files::FILE);
        let rules = index.rules_below().into_iter().filter_map(|path| {
            let folder = &path[..=path.rfind('/')?];
            files().find(|it| it.source.starts_with(folder))?;
            let rules = fitted_rules(
                self.tokenizer,
                index.source(&path)?.trim(),
                self.prompt_tokens / 4,
            );
            let text = format!("Rules for the files in {folder} ({path}):\n{rules}");
            let is_new =
                !self.seen.has_text(&text) && !files().any(|it| it.source == path && it.is_whole());
            is_new.then(|| Shown {
                version: index.version(&path).unwrap_or_default(),
                ..item("task", &path, "rules of a directory", text)
            })
        });
        rules.take(FILES_MAX).collect()
    }

    /// The words that all tasks share, and those of this one.
    fn rendered(&self, facts: &Facts) -> Result<(String, String), ModelFailure> {
        let (target, description) = relevant_files::target(&self.call.task);
        let context = PromptContext {
            // `shop@41b0f644`: the digits tell two folders apart, not the model
            project: self
                .call
                .project
                .split('@')
                .next()
                .unwrap_or_default()
                .to_owned(),
            target,
            description,
            may_edit: true,
            whole_files: self.tools != Tools::All,
            elixir_requirement: facts.elixir_requirement.clone(),
            umbrella: facts.umbrella,
            facts: facts.text.clone(),
        };
        let render = |name| {
            self.templates
                .render(name, &context)
                .map_err(template_failure)
        };
        let system = render("elixir")?;
        let brief = match Templates::name_for(&self.call.task) {
            None => String::new(),
            Some(name) => render(name)?,
        };
        let brief = brief.strip_prefix(system.trim_end()).unwrap_or(&brief);
        Ok((system.clone(), brief.trim().to_owned()))
    }

    /// The system prompt stays as it was when the session began; another one is told where it came.
    fn instructions(&self, system: String) -> Option<Shown> {
        let version = blake3::hash(system.as_bytes()).to_hex().to_string();
        let (reason, text) = match self.newest(SYSTEM) {
            Some(known) if known.version == version => return None,
            None => ("always", system),
            Some(_) => (
                "changed since the session began",
                format!("Your instructions changed. These count now:\n\n{system}"),
            ),
        };
        let shown = item(SYSTEM, "template", reason, text);
        Some(Shown { version, ..shown })
    }

    fn newest(&self, kind: &str) -> Option<&Shown> {
        let mut shown = self.call.shown.values().flatten();
        shown.rfind(|shown| shown.kind == kind)
    }

    fn rules(&self, index: &ProjectIndex) -> Option<Shown> {
        let known = self.newest(RULES);
        let removed = known.map(|_| ProjectRules {
            source: "none".to_owned(),
            text: "The project has no rules any more.".to_owned(),
        });
        let ProjectRules { source, text } = index.rules(self.tools != Tools::None).or(removed)?;
        let version = blake3::hash(text.as_bytes()).to_hex().to_string();
        if known.is_some_and(|known| known.version == version) {
            return None;
        }
        let fitted = fitted_rules(self.tokenizer, text.trim(), self.route_tokens_max);
        let cut = if fitted == text.trim() {
            ""
        } else {
            RULES_SHORTENED
        };
        let (reason, text) = match known {
            None => ("always", text.trim().to_owned()),
            Some(_) => (
                "changed since the session began",
                format!("The project's rules changed. These count now ({source}):\n\n{fitted}"),
            ),
        };
        Some(Shown {
            version,
            ..item(RULES, &source, &format!("{reason}{cut}"), text)
        })
    }

    /// The list of files, once while it is in the prompt.
    fn paths(&self, index: &ProjectIndex) -> Option<Shown> {
        if self.seen.has_list() {
            return None;
        }
        let paths: Vec<&str> = index
            .paths()
            .filter(|path| !relevant_files::is_configuration(path))
            .collect();
        let mut text = match self.tools {
            Tools::All => "The project's files, without configuration and assets:\n",
            Tools::Few | Tools::None => "The project's files:\n",
        }
        .to_owned();
        // a line is about ten tokens
        let lines_max = PATHS_MAX.min((self.prompt_tokens / SHARE / 10) as usize);
        let lines = aiex_tool_calls::folder_listing(&paths, lines_max);
        for line in lines.iter().take(lines_max) {
            text.push_str(&format!("{line}\n"));
        }
        if lines.len() > lines_max {
            text.push_str(&format!(
                "and {} more: `list_files` names them\n",
                lines.len() - lines_max
            ));
        }
        let text = index.closed().noted(text);
        (!paths.is_empty()).then(|| {
            item(
                seen_files::LIST,
                "project",
                "once",
                text.trim_end().to_owned(),
            )
        })
    }

    /// Files that matter to the request and that the model has not seen as they are now.
    fn files(&self, index: &ProjectIndex, question: &str) -> Vec<Shown> {
        let (small, mut hits) = (SmallModel::of(self.tools), index.search(question, HITS_MAX));
        // a capable model does better with its own search than with a guess
        let is_free = self.call.task.ask_options().is_some();
        hits.retain(|hit| match small {
            Some(_) => true,
            None if is_free => relevant_files::names(question, hit),
            None => index.is_strong_match(question, hit),
        });
        let (hits, copies) = near_copies::split(index, question, hits);
        let mut wanted = relevant_files::paths(index, question, &hits);
        if let Some(small) = small {
            small.add_files(index, question, &mut wanted);
        }
        let mut room = self.prompt_tokens / 4;
        let mut files: Vec<Shown> = Vec::new();
        let first = if small.is_some() {
            "These files are as they are now.\n\n"
        } else {
            "These files are as they were before any work on this request.\n\n"
        };
        for (path, reason) in wanted.iter().take(FILES_MAX) {
            if room < FILE_TOKENS_MIN {
                break;
            }
            let view = index
                .file_view(question, path, &hits)
                .filter(|_| !self.has_seen(index, path));
            let shown = view.and_then(|view| self.file(&view, &hits, reason, room));
            if let Some((mut file, tokens)) = shown {
                if files.is_empty() {
                    file.text = Content::Inline(first.to_owned() + &file.text.shown());
                }
                room -= tokens;
                files.push(file);
            }
        }
        files.extend(self.cut_mentions(index, &wanted, &files));
        if !copies.is_empty() && !self.seen.has_text(&copies) {
            files.push(item("task", "search", "near copies are only named", copies));
        }
        files
    }

    fn has_seen(&self, index: &ProjectIndex, path: &str) -> bool {
        index
            .version(path)
            .is_some_and(|version| self.seen.has_whole(path, &version))
    }

    /// Tells the model and the user which files of the request the prompt does not have whole.
    fn cut_mentions(
        &self,
        index: &ProjectIndex,
        wanted: &[(String, String)],
        files: &[Shown],
    ) -> Option<Shown> {
        let is_whole = |path: &str| {
            self.has_seen(index, path) || files.iter().any(|it| it.source == path && it.is_whole())
        };
        let named = wanted
            .iter()
            .filter(|(_, reason)| reason == relevant_files::NAMED);
        let mut cut = named
            .map(|(path, _)| path.as_str())
            .filter(|path| !is_whole(path));
        let mut paths = Vec::from_iter(cut.by_ref().take(FILES_MAX)).join(", ");
        if let more @ 1.. = cut.count() {
            paths += &format!(" and {more} more");
        }
        let text = format!("Not shown, or only in part: {paths}.");
        (!paths.is_empty()).then(|| item("task", &paths, aiex_contract::MENTIONS_CUT, text))
    }

    /// The whole file when it is small beside the room, else the parts that were found; nothing when they do not fit.
    fn file(&self, view: &FileView, hits: &[Hit], reason: &str, room: u32) -> Option<(Shown, u32)> {
        let path = &view.path;
        let framed = |text: &str| {
            let end = if text.ends_with('\n') { "" } else { "\n" };
            format!("<file path=\"{path}\">\n{text}{end}</file>")
        };
        let whole = if self.tools == Tools::All && self.call.task.ask_options().is_some() {
            framed(&aiex_tool_calls::ReadFile::with_numbers(&view.whole, 1))
        } else {
            framed(&view.whole)
        };
        let tokens = self.tokenizer.count(&whole);
        let is_small = tokens <= WHOLE_TOKENS_MAX && tokens <= room / 2;
        let is_whole = is_small || (tokens <= room && hits.is_empty());
        let (form, text, tokens) = match is_whole {
            true => ("whole", whole, tokens),
            false => {
                let parts = framed(&view.parts);
                let tokens = self.tokenizer.count(&parts);
                ("parts", parts, tokens)
            }
        };
        if !is_whole && !hits.iter().any(|hit| hit.path == *path) {
            return None;
        }
        let reason = format!("{reason}; {form}");
        let version = view.version.clone();
        (tokens <= room).then(|| {
            (
                Shown {
                    version,
                    whole: Some(is_whole),
                    ..item(seen_files::FILE, path, &reason, text)
                },
                tokens,
            )
        })
    }

    /// Files that are not any more what the model saw.
    fn changes(&self, index: &ProjectIndex) -> Option<Shown> {
        let changed = self.seen.changed(|path| index.version(path));
        if changed.is_empty() {
            return None;
        }
        let text = format!(
            "Changed since you saw them, by somebody else: {}. Where they are not shown again here, read them before you rely on them.",
            changed.join(", ")
        );
        Some(item(
            "changes",
            "project",
            "changed since they were shown",
            text,
        ))
    }
}

pub(crate) fn item(kind: &str, source: &str, reason: &str, text: String) -> Shown {
    Shown {
        kind: kind.to_owned(),
        source: source.to_owned(),
        version: String::new(),
        whole: None,
        reason: reason.to_owned(),
        text: Content::Inline(text),
    }
}
