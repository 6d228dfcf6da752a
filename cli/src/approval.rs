//! Puts questions to the person, at the terminal or through a served client, and reads what they say.

use crate::error::Error;
use crate::invocation::Invocation;
use crate::output::Output;
use crate::output::printable;
use crate::person::{ApprovalChoice, Person};
use crate::present::plan::{caution_lines, grants_preview, one_line, plan_or_preview};
use aiex_executor::{Asking, CallQuestion, PersonChoice};
use aiex_tool_calls::{Commit, Effect, FetchPage, effect_of};
use rustix::termios::{QueueSelector, tcflush};
use serde_json::{Value, json};
use tokio::task::JoinHandle;

/// Names of questions that are about no tool, where that of a tool would stand.
pub(crate) const GRANT_QUESTION: &str = "grant";
pub(crate) const LIMIT_QUESTION: &str = "go_on";
pub(crate) const CONFIG_QUESTION: &str = "config";
/// The same for raising the feature level of the private node.
pub(crate) const LEVEL_QUESTION: &str = "feature_level";
/// Whole files that a question carries.
const CHANGES_BYTES_MAX: usize = 1 << 20;
const RULE_BYTES_MAX: usize = 80;
const REPEATED: &str =
    "The files changed after your last answer, so nothing was written. The updated change:";

/// Asks about something that is no tool call.
pub(crate) fn confirm(invocation: &Invocation, name: &str, preview: &str) -> Result<bool, Error> {
    Ok(invocation.block_on(confirmed(invocation, name, preview))? == Some(true))
}

/// The same within a runtime; `None` when nobody answers.
pub(crate) async fn confirmed(
    invocation: &Invocation,
    name: &str,
    preview: &str,
) -> Result<Option<bool>, Error> {
    let (output, person) = (&invocation.output, invocation.person.clone());
    match person {
        Person::Nobody => return Ok(None),
        Person::Terminal => {
            drop_typed_text();
            output.question(&format!("{preview}\n{}? [y]es, [N]o: ", wording(name)));
        }
        Person::Client(_) => output.line(
            &json!({"type": "question", "call_id": name, "name": name, "preview": preview}),
        )?,
    }
    let words = person.words_about(name).await;
    Ok(words.map(|words| matches!(&*words, "y" | "yes" | "all")))
}

/// What a person is asked, without the question mark.
pub(crate) fn wording(tool: &str) -> String {
    match tool {
        Commit::NAME => "Run this Git operation".to_owned(),
        FetchPage::NAME => "Fetch this page".to_owned(),
        _ if effect_of(tool) == Some(Effect::Execute) => "Run this command".to_owned(),
        _ if effect_of(tool) == Some(Effect::Write) => "Make this change".to_owned(),
        GRANT_QUESTION => "Allow this".to_owned(),
        LIMIT_QUESTION => "Continue".to_owned(),
        CONFIG_QUESTION => "Use this".to_owned(),
        LEVEL_QUESTION => "Raise the level".to_owned(),
        "integration" => "Write these entries".to_owned(),
        "take" => "Merge these changes".to_owned(),
        "conflict" => "Take the worker's version".to_owned(),
        "erase" => "Erase it".to_owned(),
        "restore" => "Restore these files".to_owned(),
        tool => format!("Allow {}", printable(tool)),
    }
}

/// Has one question open at a time.
#[derive(Debug)]
pub(crate) struct Questioner<'a> {
    person: Person,
    output: &'a Output,
    /// Its id and the digest of its plan.
    open: Option<(String, String)>,
    /// The thread that reads the next answer. It outlasts a question that somebody else answered.
    reader: Option<JoinHandle<Option<ApprovalChoice>>>,
}

impl<'a> Questioner<'a> {
    pub(crate) fn new(invocation: &'a Invocation) -> Self {
        Self {
            person: invocation.person.clone(),
            output: &invocation.output,
            open: None,
            reader: None,
        }
    }

    /// With `--quiet`, too: nobody can agree to what is not shown.
    pub(crate) fn ask(&mut self, asking: &Asking) -> Result<(), Error> {
        let (name, mut line, options) = match asking {
            Asking::Call(question) => (
                &*question.call.name,
                self.call_line(question),
                options(question),
            ),
            Asking::Grants { grants, .. } => {
                let line = json!({"reason": "", "preview": grants_preview(grants), "changes": [], "by_hunk": false, "rule": null});
                (GRANT_QUESTION, line, String::new())
            }
        };
        let text = |key: &str| line[key].as_str().unwrap_or_default().to_owned();
        let (preview, digest) = (text("preview"), text("plan"));
        self.open = Some((asking.id().to_owned(), digest));
        if matches!(self.person, Person::Client(_)) {
            (line["type"], line["call_id"], line["name"]) =
                ("question".into(), asking.id().into(), name.into());
            return self.output.line(&line);
        }
        drop_typed_text();
        let question = self
            .output
            .side_theme
            .strong(&format!("{}? [y]es, {options}[N]o: ", wording(name)));
        self.output
            .question(&format!("{}\n{question}", preview.trim_end_matches('\n')));
        self.output.hold_back();
        Ok(())
    }

    pub(crate) fn withdraw(&mut self) {
        self.output.release();
        if self.open.take().is_some() && matches!(self.person, Person::Terminal) {
            drop_typed_text();
        }
    }

    /// True while a line that is typed would be read here.
    pub(crate) const fn is_reading(&self) -> bool {
        self.reader.is_some()
    }

    /// The answer to the open question; never while nothing is asked. Cancel-safe.
    pub(crate) async fn answered(&mut self) -> PersonChoice {
        loop {
            if self.reader.is_none() && self.open.is_none() {
                std::future::pending::<()>().await;
            }
            let person = self.person.clone();
            let reader = self
                .reader
                .get_or_insert_with(|| tokio::task::spawn_blocking(move || person.answer()));
            let said = reader.await.ok().flatten();
            self.reader = None;
            let is_typed = matches!(self.person, Person::Terminal);
            let is_meant = |(id, digest): &mut (String, String)| {
                let names_it = |said: &ApprovalChoice| {
                    said.call_id == *id && said.plan.as_ref().is_none_or(|it| it == digest)
                };
                is_typed || said.as_ref().is_none_or(names_it)
            };
            if self.open.take_if(is_meant).is_some() {
                self.output.release();
                return choice(&said.unwrap_or_default().words, is_typed);
            }
        }
    }

    /// What a served client is sent.
    fn call_line(&self, question: &CallQuestion) -> Value {
        let theme = self.output.side_theme;
        let mut preview = plan_or_preview(question.plan.as_ref(), &question.call, theme);
        preview.extend(
            caution_lines(&question.cautions)
                .iter()
                .map(|line| format!("\n  {}", theme.warning(line))),
        );
        if question.is_repeated {
            preview = format!("  {}\n{preview}", theme.warning(REPEATED));
        }
        let texts = question
            .changes
            .iter()
            .flat_map(|change| change.before.iter().chain(&change.after));
        let fits = texts.map(String::len).sum::<usize>() <= CHANGES_BYTES_MAX;
        json!({
            "reason": question.reason, "preview": preview, "plan": question.digest, "effect": question.plan,
            "changes": if fits { &question.changes[..] } else { &[] }, "by_hunk": fits && question.is_divisible(),
            "arguments": (question.call.arguments.len() <= CHANGES_BYTES_MAX).then_some(&question.call.arguments),
            "rule": question.lasting_answer(),
            "needs": question.open_needs, "cautions": question.cautions, "repeated": question.is_repeated,
        })
    }
}

fn options(question: &CallQuestion) -> String {
    let rule = question
        .lasting_answer()
        // a script stands above already
        .map(|it| {
            if it.len() > RULE_BYTES_MAX && question.open_needs.is_empty() {
                "exactly this".to_owned()
            } else {
                it
            }
        })
        .map(|it| format!("[r]ule: always {}, ", one_line(&it)));
    if question.needs_own_yes() {
        return rule.unwrap_or_default();
    }
    format!(
        "[a]ll edits and commands of this turn, {}",
        rule.unwrap_or_default()
    )
}

/// What was typed before a question is on the screen is no answer to it.
pub(crate) fn drop_typed_text() {
    let _may_be_gone = tcflush(std::io::stdin(), QueueSelector::IFlush);
}

/// Only a whole word agrees. A sentence that a person types is a no with that instruction.
fn choice(words: &str, is_typed: bool) -> PersonChoice {
    let words = words.trim();
    let numbers = |list: &str| {
        list.split(' ')
            .map(str::parse)
            .collect::<Result<_, _>>()
            .ok()
    };
    match &*words.to_lowercase() {
        "y" | "yes" => PersonChoice::Yes,
        "a" | "all" => PersonChoice::All,
        "r" | "rule" => PersonChoice::Rule,
        other => match other.strip_prefix("hunks ").and_then(numbers) {
            Some(numbers) => PersonChoice::Hunks(numbers),
            None if is_typed && words.contains(char::is_whitespace) => {
                PersonChoice::Instead(words.to_owned())
            }
            None => PersonChoice::No,
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_whole_word_agrees() {
        let instead = |text: &str| PersonChoice::Instead(text.to_owned());
        for (words, expected) in [
            ("Y\n", PersonChoice::Yes),
            ("all", PersonChoice::All),
            ("hunks 1 3", PersonChoice::Hunks(vec![1, 3])),
            ("", PersonChoice::No),
            ("yep", PersonChoice::No),
            ("yes, but keep B\n", instead("yes, but keep B")),
            ("hunks 1 are wrong", instead("hunks 1 are wrong")),
        ] {
            assert_eq!(choice(words, true), expected, "{words}");
        }
    }
}
