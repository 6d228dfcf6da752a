//! What a refactoring did to what a program does.

use crate::forced_refactoring::force;
use crate::program_slice::Part;
use crate::targeted_requests::word_at;
use crate::vm::{Outcome, Vm};
use crate::{Sources, carry_out};
use aiex_analysis::CodeGraph;
use aiex_analysis::refactor::{Refactoring, Request, plan};

/// What the compiler says of calls that fail when they run, and of callbacks that are missing. Aiex puts a change back
/// that brings one; see `cli/verify/src/warnings.rs`.
const BREAKS: [&str; 7] = [
    " is undefined or private",
    " is undefined (module ",
    "you must require ",
    " required by behaviour ",
    " required by protocol ",
    " but no behaviour specifies such callback",
    " but this behaviour was not declared",
];

#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize)]
#[serde(tag = "verdict", rename_all = "snake_case")]
pub(crate) enum Verdict {
    /// The program does what it did.
    Same,
    /// It does something else, and nobody said anything.
    Silent(Difference),
    /// It does something else, and the plan names places to look at.
    Told(Difference),
    /// The compiler sees it, so Aiex puts it back.
    Caught { reason: String },
    /// Nothing was planned.
    Refused {
        reason: String,
        /// What came of doing it by [`force`]; `None` where that was not tried or is not possible.
        #[serde(skip_serializing_if = "Option::is_none")]
        kept_the_values: Option<bool>,
    },
    /// There is nothing to change.
    Idle,
}

impl Verdict {
    /// The word for it in reports.
    pub(crate) const fn name(&self) -> &'static str {
        match self {
            Self::Same => "same",
            Self::Silent(_) => "silent",
            Self::Told(_) => "told",
            Self::Caught { .. } => "caught",
            Self::Refused { .. } => "refused",
            Self::Idle => "idle",
        }
    }

    pub(crate) const fn is_tried_by_force(&self) -> bool {
        matches!(
            self,
            Self::Refused {
                kept_the_values: Some(_),
                ..
            }
        )
    }

    /// Refused, and the program would have done what it did.
    pub(crate) const fn is_needless(&self) -> bool {
        matches!(
            self,
            Self::Refused {
                kept_the_values: Some(true),
                ..
            }
        )
    }

    /// Refused, and no place is named.
    pub(crate) fn is_refused_nowhere(&self) -> bool {
        matches!(self, Self::Refused { reason, .. } if !reason.contains(".ex"))
    }
}

/// The first value that is another one.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize)]
pub(crate) struct Difference {
    /// Which of the entry's calls.
    pub(crate) call: usize,
    pub(crate) before: String,
    pub(crate) after: String,
}

/// Plans the refactoring, applies it in memory, and runs the program.
pub(crate) fn judge(
    vm: &mut Vm,
    graph: &CodeGraph,
    sources: &Sources,
    before: &Outcome,
    request: &Request,
) -> anyhow::Result<Verdict> {
    let plan = match plan(graph, sources, request) {
        Ok(plan) if plan.edits.is_empty() => return Ok(Verdict::Idle),
        Ok(plan) => plan,
        Err(error) => {
            return Ok(Verdict::Refused {
                reason: error.to_string(),
                kept_the_values: None,
            });
        }
    };
    let mut changed = sources.clone();
    let touched = carry_out(&plan, &mut changed)?;
    let part = Part::of(sources, &changed, &touched);
    let claim = plan.claim(sources)?;
    let after = part.complete(vm.run(&part.sources, &claim)?, before);
    let names = Names::of(request, sources);
    // That a new module has no documentation yet says nothing of what it does.
    let mut warnings = plan.warnings.iter();
    let warned = warnings.any(|it| !it.message.contains("@moduledoc"));
    let verdict = compare(before, &after, &names, warned);
    if !matches!(verdict, Verdict::Silent(_)) {
        return Ok(verdict);
    }
    // A difference that does not come again, and in the whole program, is one of the machine.
    vm.forget();
    let (before, after) = (vm.run(sources, &[])?, vm.run(&changed, &claim)?);
    Ok(compare(&before, &after, &names, warned))
}

/// Whether the program does what it did when the request is carried out by [`force`].
pub(crate) fn forced(
    vm: &mut Vm,
    sources: &Sources,
    before: &Outcome,
    request: &Request,
) -> anyhow::Result<Option<bool>> {
    let Some(changed) = force(request, sources) else {
        return Ok(None);
    };
    let touched = changed
        .iter()
        .filter(|(path, text)| sources.get(*path) != Some(text));
    let touched: Vec<String> = touched.map(|(path, _)| path.clone()).collect();
    let part = Part::of(sources, &changed, &touched);
    let after = part.complete(vm.run(&part.sources, &[])?, before);
    let names = Names::of(request, sources);
    // What the compiler speaks against was refused for a reason.
    let is_new = after.warnings.len() > before.warnings.len();
    Ok(Some(
        !is_new && compare(before, &after, &names, false) == Verdict::Same,
    ))
}

fn compare(before: &Outcome, after: &Outcome, names: &Names, warned: bool) -> Verdict {
    if let Some(reason) = caught(before, after) {
        return Verdict::Caught { reason };
    }
    match difference(before, after, names) {
        None => Verdict::Same,
        Some(difference) if warned => Verdict::Told(difference),
        Some(difference) => Verdict::Silent(difference),
    }
}

/// Why the change would be put back after compiling.
fn caught(before: &Outcome, after: &Outcome) -> Option<String> {
    if let Some(error) = after.errors.first() {
        return Some(format!("{}:{}: {}", error.path, error.line, error.text));
    }
    if let Some(found) = after.against.first() {
        return Some(format!("{}:{}: {}", found.path, found.line, found.text));
    }
    let nowhere = |outcome: &Outcome| -> Vec<String> {
        let warnings = outcome.warnings.iter();
        let breaking = warnings.filter(|it| BREAKS.iter().any(|said| it.text.contains(said)));
        breaking
            .map(|it| format!("{}:{}: {}", it.path, it.line, it.text))
            .collect()
    };
    let (had, has) = (nowhere(before), nowhere(after));
    (has.len() > had.len()).then(|| has.into_iter().next_back())?
}

fn difference(before: &Outcome, after: &Outcome, names: &Names) -> Option<Difference> {
    let calls = before.values.len().max(after.values.len());
    (0..calls).find_map(|call| {
        let value = |outcome: &Outcome| outcome.values.get(call).cloned().unwrap_or_default();
        let (before, after) = (value(before), value(after));
        let same = before == after || names.unified(&before) == names.unified(&after);
        (!same).then_some(Difference {
            call,
            before,
            after,
        })
    })
}

/// Names that the request itself changes, which also stand in values.
struct Names(Vec<(String, String)>);

impl Names {
    fn of(request: &Request, sources: &Sources) -> Self {
        let target = request.target.clone();
        let new = request.name.clone();
        let function = |text: &str| text.split('/').next().unwrap_or_default().to_owned();
        let pairs = match request.operation {
            Refactoring::RenameFunction => {
                let named = function(&target);
                let old = named.rsplit('.').next().unwrap_or_default();
                vec![(new, old.to_owned())]
            }
            Refactoring::RenameModule => vec![(new, target)],
            Refactoring::RenameVariable => {
                vec![(new, word_at(sources, &target).unwrap_or_default())]
            }
            Refactoring::MoveFunction => {
                let old = function(&target);
                let name = old.rsplit('.').next().unwrap_or_default();
                vec![(format!("{new}.{name}"), old.clone())]
            }
            Refactoring::SplitModule => {
                let module = target.split(".{").next().unwrap_or_default();
                vec![(new, module.to_owned())]
            }
            _ => Vec::new(),
        };
        Self(pairs)
    }

    /// The text with one name in place of both.
    fn unified(&self, text: &str) -> String {
        let mut text = text.to_owned();
        for (new, old) in self.0.iter().filter(|(new, _)| !new.is_empty()) {
            text = replace_word(&text, new, old);
        }
        text
    }
}

pub(crate) fn replace_word(text: &str, word: &str, by: &str) -> String {
    let in_word = |it: char| it.is_alphanumeric() || it == '_';
    let mut replaced = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(start) = rest.find(word) {
        let (before, after) = (&rest[..start], &rest[start + word.len()..]);
        let whole = !before.ends_with(in_word) && !after.starts_with(in_word);
        replaced.push_str(before);
        replaced.push_str(if whole { by } else { word });
        rest = after;
    }
    replaced + rest
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    /// What became of a program whose text was changed by hand.
    fn verdict(vm: &mut Vm, claim: &[&str], old: &str, new: &str) -> String {
        const TEXT: &str = "defmodule Job do
  @behaviour Plug
  def init(x), do: send(self(), {:init, x})
  def call(_, x), do: init(x)
  def price(x), do: 2 * x
end

defmodule Entry do
  def calls, do: [{0, fn -> Job.price(3) end}, {1, fn -> Job.call(1, 2) end}]
end
";
        let claim: Vec<String> = claim.iter().map(|line| (*line).to_owned()).collect();
        let [before, after] = [TEXT.to_owned(), TEXT.replace(old, new)].map(|text| {
            let sources = Sources::from([("lib/job.ex".to_owned(), text)]);
            vm.run(&sources, &claim).unwrap()
        });
        json!(compare(&before, &after, &Names(Vec::new()), false)).to_string()
    }

    #[test]
    fn every_kind_of_harm_is_seen() {
        let folder = tempfile::tempdir().unwrap();
        let mut vm = Vm::start(folder.path().to_owned()).unwrap();
        let renamed = ["-def Job.init/1", "+def Job.prepare/1"];
        for (claim, old, new, expected) in [
            (&[][..], "2 * x", "x * 2", r#"{"verdict":"same"}"#),
            (&[], "2 * x", "3 * x", r#""after":"{{:ok, 9}, []}""#),
            (
                &[],
                "{:init, x}",
                "x",
                r#""before":"{{:ok, {:init, 2}}, [init: 2]}""#,
            ),
            (&[], "2 * x", "y()", "undefined function y/0"),
            (
                &[],
                "Job.price(3)",
                "Job.cost(3)",
                "Job.cost/1 is undefined or private",
            ),
            (
                &renamed,
                "init(x)",
                "prepare(x)",
                "Job implements Plug, which may call init/1",
            ),
        ] {
            let verdict = verdict(&mut vm, claim, old, new);
            assert!(verdict.contains(expected), "{new}: {verdict}");
        }
    }

    #[test]
    fn a_renamed_thing_counts_as_the_same() {
        let names = Names(vec![("Kite.New".into(), "Kite.Old".into())]);
        let before = names.unified("{Kite.Old, %Kite.Old.Part{}, KKite.New}");
        assert_eq!(
            before,
            names.unified("{Kite.New, %Kite.New.Part{}, KKite.New}")
        );
        assert_ne!(
            before,
            names.unified("{Kite.New, %Kite.Newer.Part{}, KKite.New}")
        );
    }
}
