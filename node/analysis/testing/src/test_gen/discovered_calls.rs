//! Tests for the calls that the search has found.

use super::probe_results::{Argument, CallOutcome, Observation};
use super::render::body;
use super::{Origin, ProposedTest, TestBody, TestProposal};
use aiex_syntax::literal::{Literal, argument_list};

/// Longest recorded value, in characters: nobody reads a longer one.
const MAX_RECORDED: usize = 400;
/// Longest part of a call or value in a test's name, in characters.
const MAX_NAME: usize = 40;

/// Longest argument that stays inside the call when others get a name, in characters.
const MAX_INLINE: usize = 15;

/// Makes a test of a call and what it gave; `None` for all other observations, and for what cannot be written.
pub(super) fn found(proposal: &TestProposal, seen: &Observation) -> Option<ProposedTest> {
    let given = seen.call.as_ref()?;
    let (function, number) = seen.id.split_once(" call ")?;
    let (name, _) = function.rsplit_once('/')?;
    let searched = proposal.searched.iter().find(|it| it.function == function);
    let arguments = written(proposal, given)?;
    let call = |arguments: &[String]| {
        let short = proposal.short_name();
        let call = format!("{short}.{name}({})", arguments.join(", "));
        match seen.taken {
            Some(count) => format!("Enum.take({call}, {count})"),
            None => call,
        }
    };
    let (plan, says) = assertion(proposal, seen, call(&arguments))?;
    let (plan, body) = match body(&plan) {
        Some(body) => (plan, body),
        None => {
            let (values, names) = bound(proposal, given, &arguments, &searched?.parameters);
            let (assertion, _) = assertion(proposal, seen, call(&names))?;
            let assertion = Box::new(assertion);
            let plan = TestBody::Bound { values, assertion };
            let body = body(&plan)?;
            (plan, body)
        }
    };
    let is_called = searched.is_some_and(|it| {
        let texts = given.iter().map(|argument| match argument {
            Argument::Value(text) => text.as_str(),
            Argument::Call(_) => "",
        });
        let texts: Vec<&str> = texts.collect();
        it.rows.iter().take(it.called).any(|row| *row == texts)
    });
    Some(ProposedTest {
        id: seen.id.clone(),
        describe: function.to_owned(),
        name: format!("{says}{}", said_of(&arguments.join(", "), number)),
        body,
        origin: if is_called {
            Origin::Literal
        } else {
            Origin::Characterisation
        },
        function: function.to_owned(),
        plan,
    })
}

/// Long arguments with the names of their parameters, and the arguments with the names in their place.
fn bound(
    proposal: &TestProposal,
    given: &[Argument],
    arguments: &[String],
    parameters: &[String],
) -> (Vec<(String, String)>, Vec<String>) {
    let mut values = Vec::new();
    let mut names = arguments.to_vec();
    for ((argument, name), parameter) in given.iter().zip(&mut names).zip(parameters) {
        if let Argument::Value(text) = argument
            && name.chars().count() > MAX_INLINE
            && let Some(value) = Literal::parse(text)
        {
            let value = value.aliased(&proposal.module);
            values.push((parameter.clone(), value.to_string()));
            name.clone_from(parameter);
        }
    }
    (values, names)
}

/// The assertion, and what the test's name says of it.
fn assertion(
    proposal: &TestProposal,
    seen: &Observation,
    call: String,
) -> Option<(TestBody, String)> {
    if seen.outcome == CallOutcome::Raised && seen.deliberate {
        let says = format!("raises {}", seen.text);
        let exception = seen.text.clone();
        return Some((TestBody::Raises { call, exception }, says));
    }
    (seen.outcome == CallOutcome::Value && seen.stable).then_some(())?;
    if seen.readable && seen.text.chars().count() <= MAX_RECORDED {
        let expected = Literal::parse(&seen.text)?.aliased(&proposal.module);
        let expected = expected.to_string();
        let says = said(&expected);
        return Some((TestBody::Equal { call, expected }, says));
    }
    (!seen.shape.is_empty()).then_some(())?;
    let full = format!("%{}{{", proposal.module);
    let pattern = seen
        .shape
        .replace(&full, &format!("%{}{{", proposal.short_name()));
    let says = format!("gives {pattern}");
    Some((TestBody::Matches { call, pattern }, says))
}

/// Arguments as the formatter leaves them.
fn written(proposal: &TestProposal, arguments: &[Argument]) -> Option<Vec<String>> {
    let last = arguments.len().saturating_sub(1);
    let written = arguments
        .iter()
        .enumerate()
        .map(|(at, argument)| match argument {
            Argument::Value(text) => match Literal::parse(text) {
                Some(value) if at == last => {
                    Some(argument_list(&[value.aliased(&proposal.module)]))
                }
                Some(value) => Some(value.aliased(&proposal.module).to_string()),
                // Functions that the search brings along.
                None if text.starts_with(['&', 'f']) => Some(text.clone()),
                None => None,
            },
            Argument::Call(parts) => match parts.split_first()? {
                (Argument::Value(name), given) => Some(format!(
                    "{}.{name}({})",
                    proposal.short_name(),
                    written(proposal, given)?.join(", ")
                )),
                _ => None,
            },
        });
    written.collect()
}

/// ` for 1, 2`; what is too long to be read in a name is left to the body.
fn said_of(arguments: &str, number: &str) -> String {
    match arguments {
        "" => String::new(),
        arguments if is_brief(arguments) => format!(" for {arguments}"),
        _ => format!(" for input {number}"),
    }
}

/// The part of a test's name that tells the value.
pub(super) fn said(value: &str) -> String {
    match is_brief(value) {
        true => format!("gives {value}"),
        false => "gives the recorded value".to_owned(),
    }
}

fn is_brief(text: &str) -> bool {
    text.chars().count() <= MAX_NAME
}
