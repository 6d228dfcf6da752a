//! Holds a task against the files that the policy closes. The cluster plans without them; this machine has them.
//!
//! What is found is told to the person. Of the closed files, only a path goes to the cluster.

use crate::code_graph::graph_of;
use crate::error::Error;
use crate::invocation::Workplace;
use crate::output::{Output, printable};
use crate::rulings::{self, Door};
use aiex_analysis::refactor::{Plan, Request, plan};
use aiex_analysis::{CodeGraph, Target};
use aiex_client::Client;
use aiex_contract::{ClosedFiles, Operation, Refactoring, Task};
use aiex_policy::AccessKind;
use aiex_proto::code::ErrorCode;
use std::collections::BTreeMap;

/// Places in closed files that are told; the rest is counted.
const PLACES_MAX: usize = 20;

/// What a task comes to with all files.
#[derive(Debug, PartialEq, Eq)]
enum Need {
    /// With the places in closed files that a person should look at.
    Nothing(Vec<String>),
    File(AccessKind, String),
    /// Why a refactoring is refused, or comes out differently, once they are known.
    Knowledge(String),
}

/// Refuses a task that needs a closed file.
pub(super) async fn check(
    client: &Client,
    workplace: &Workplace,
    output: &Output,
    task: &Task,
    closed: &ClosedFiles,
) -> Result<(), Error> {
    if closed.is_empty() || matches!(task, Task::Ask { .. } | Task::Undo { .. }) {
        return Ok(());
    }
    output.progress("checking the files that the policy restricts");
    let (message, hint) = match need(task, &workplace.elixir_sources()?, closed) {
        Need::Nothing(places) => {
            for place in places.iter().take(PLACES_MAX) {
                output.warn(&printable(place));
            }
            if let more @ 1.. = places.len().saturating_sub(PLACES_MAX) {
                output.warn(&format!("and {more} more places in restricted files"));
            }
            return Ok(());
        }
        Need::File(kind, path) => {
            let why = closed.explanation(&path).unwrap_or_default();
            let verb = if kind == AccessKind::Write {
                "change"
            } else {
                "read"
            };
            let message = format!("this operation needs to {verb} `{path}`, which is {why}");
            let deed = vec![(kind, path)].into();
            let _only_for_its_record = rulings::ask(client, workplace, Door::Task, deed).await;
            (
                message,
                "ask a user whom this policy rule does not restrict; see: aiex show policy",
            )
        }
        Need::Knowledge(message) => (
            message,
            "the policy restricts files that this operation needs; see: aiex show policy",
        ),
    };
    Err(Error::refused(ErrorCode::PermissionDenied, message, hint))
}

fn need(task: &Task, all: &BTreeMap<String, String>, closed: &ClosedFiles) -> Need {
    let graph = graph_of(all);
    let home = match task {
        Task::Explain { target }
        | Task::CreateTests { target, .. }
        | Task::RenameFunction { target, .. }
        | Task::Refactor { target, .. } => home_of(&graph, target),
        Task::CreateModule { name, .. } => graph.module(name).map(|(_, file)| file.path.clone()),
        Task::Ask { .. } | Task::Undo { .. } => None,
    };
    if let Some(path) = home.filter(|path| closed.explanation(path).is_some()) {
        return Need::File(AccessKind::Read, path);
    }
    let Some(request) = request_of(task) else {
        return Need::Nothing(Vec::new());
    };
    let mut open = all.clone();
    open.retain(|path, _| closed.explanation(path).is_none());
    let without = plan(&graph_of(&open), &open, &request);
    match (plan(&graph, all, &request), without) {
        (Ok(whole), without) => need_of_plan(&whole, without.ok().as_ref(), closed),
        (Err(refusal), Ok(_)) => Need::Knowledge(refusal.to_string()),
        // the turn tells why
        (Err(_), Err(_)) => Need::Nothing(Vec::new()),
    }
}

fn need_of_plan(whole: &Plan, without: Option<&Plan>, closed: &ClosedFiles) -> Need {
    let is_closed = |path: &str| closed.explanation(path).is_some();
    if let Some(edit) = whole.edits.iter().find(|edit| is_closed(&edit.path)) {
        return Need::File(AccessKind::Write, edit.path.clone());
    }
    if without.is_none_or(|without| without.edits != whole.edits) {
        let (title, remark) = (&whole.title, closed.remark().unwrap_or_default());
        return Need::Knowledge(format!(
            "to {title}, restricted files would have to be read. {remark}"
        ));
    }
    let warnings = whole.warnings.iter().filter(|it| is_closed(&it.path));
    let places =
        warnings.map(|it| format!("look at {}:{} yourself: {}", it.path, it.line, it.message));
    Need::Nothing(places.collect())
}

/// The file that defines what a target names.
fn home_of(graph: &CodeGraph, target: &str) -> Option<String> {
    match graph.resolve(target).ok()? {
        Target::File { path } | Target::Line { path, .. } => Some(path),
        Target::Module { name: module } | Target::Function { module, .. } => {
            Some(graph.module(&module)?.1.path.clone())
        }
    }
}

fn request_of(task: &Task) -> Option<Request> {
    let (operation, target, name, mentions) = match task {
        Task::RenameFunction {
            target, new_name, ..
        } => (Refactoring::RenameFunction, target, new_name, false),
        Task::Refactor {
            operation: Operation::Refactoring(refactoring),
            target,
            name,
            mentions,
            ..
        } => (*refactoring, target, name, *mentions),
        _ => return None,
    };
    Some(Request {
        operation,
        target: target.clone(),
        name: name.clone(),
        mentions,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use Refactoring::{MoveFunction, RenameFunction, RenameModule, SplitModule};
    use aiex_contract::PathRule;

    const SHOP: &str = "defmodule Shop do\n  def hello, do: :world\n\n  def other, do: 1\nend\n";
    const BILL: &str = "defmodule Bill do\n  def greeting, do: Shop.hello()\nend\n";

    #[test]
    fn a_refactoring_is_refused_only_when_it_needs_a_closed_file() {
        let files = [
            ("lib/shop.ex", SHOP),
            ("lib/cart.ex", "defmodule Cart do\n  def new, do: []\nend\n"),
            ("lib/billing/bill.ex", BILL),
        ];
        let all = files
            .map(|(path, text)| (path.to_owned(), text.to_owned()))
            .into();
        let rule = PathRule {
            paths: vec!["lib/billing".to_owned()],
            except: Vec::new(),
            explanation: "denied".to_owned(),
        };
        let closed = ClosedFiles::among(files.map(|(path, _)| path), &[rule]);
        for (refactoring, target, name, expected) in [
            (RenameFunction, "Shop.hello/0", "hi", "File(Write"),
            (RenameFunction, "Shop.other/0", "one", "Nothing([])"),
            (RenameFunction, "Bill.greeting/0", "hi", "File(Read"),
            (RenameModule, "Shop", "Store", "File(Write"),
            (RenameModule, "Cart", "Basket", "Nothing([])"),
            (RenameModule, "Cart", "Bill", "Knowledge"),
            (MoveFunction, "Shop.hello/0", "Cart", "File(Write"),
            (MoveFunction, "Shop.other/0", "Bill", "File(Write"),
            (MoveFunction, "Shop.other/0", "Cart", "Nothing([])"),
            (SplitModule, "Shop.{hello/0}", "Shop.Door", "File(Write"),
        ] {
            let task = Task::Refactor {
                operation: Operation::Refactoring(refactoring),
                target: target.to_owned(),
                name: name.to_owned(),
                mentions: false,
                dry_run: false,
            };
            let found = format!("{:?}", need(&task, &all, &closed));
            assert!(found.starts_with(expected), "{target} {name}: {found}");
        }
    }
}
