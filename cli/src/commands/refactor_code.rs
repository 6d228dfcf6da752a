//! `aiex refactor code …`

use crate::args::{AliasStyle, RefactorArguments, RefactorHow};
use crate::code_target;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::project::{Project, path_dependents};
use crate::turn::{self, Order};
use aiex_analysis::refactor::unfit_name;
use aiex_contract::{Operation, Refactoring, Task};

pub(super) fn run(
    invocation: &Invocation,
    how: RefactorHow,
    keep_failed: bool,
) -> Result<Exit, Error> {
    use RefactorArguments as With;
    let (mut mentions, mut model) = (false, None);
    let (target, name, mut change) = match how.arguments {
        With::Place(args) => (place(invocation, &args.place)?, String::new(), args.change),
        With::PlaceAndName(args) => (place(invocation, &args.place)?, args.name, args.change),
        With::Target(args) => (
            any_target(invocation, &args.target)?,
            String::new(),
            args.change,
        ),
        With::TargetAndStyle(args) => (
            any_target(invocation, &args.target)?,
            style_name(args.style).to_owned(),
            args.change,
        ),
        With::FunctionAndName(args) => {
            let target = function_target(invocation, args.target)?;
            check_function_name(&args.new_name)?;
            (mentions, model) = (args.mentions, args.turn.model);
            (target, args.new_name, args.change)
        }
        With::FunctionAndModule(args) => (
            function_target(invocation, args.target)?,
            args.destination,
            args.change,
        ),
        With::ModuleAndName(args) => {
            mentions = args.mentions;
            (args.target, args.new_name, args.change)
        }
        With::ModuleAndFunctions(args) => {
            for function in &args.functions {
                check_target(&format!("{}.{}", args.target, function.trim()))?;
            }
            let target = format!("{}.{{{}}}", args.target, args.functions.join(", "));
            (target, args.new_name, args.change)
        }
    };
    if how.refactoring.description().operands.reach_callers() {
        warn_of_dependents(invocation)?;
    }
    change.keep_failed = keep_failed;
    let dry_run = change.dry_run;
    let task = match how.refactoring {
        // the task that released programs read in `--json` and in exports
        Refactoring::RenameFunction if !mentions => Task::RenameFunction {
            target,
            new_name: name,
            dry_run,
        },
        other => Task::Refactor {
            operation: Operation::Refactoring(other),
            target,
            name,
            mentions,
            dry_run,
        },
    };
    let order = Order {
        notes: Vec::new(),
        task,
        place: invocation.place()?,
        model,
        change,
    };
    turn::run(invocation, order)
}

const fn style_name(style: AliasStyle) -> &'static str {
    match style {
        AliasStyle::Keep => "keep",
        AliasStyle::Merge => "merge",
        AliasStyle::Split => "split",
    }
}

fn place(invocation: &Invocation, typed: &str) -> Result<String, Error> {
    let environment = &invocation.environment;
    code_target::resolve_place(typed, &environment.cwd, &Project::find(environment)?.root)
}

/// A file, a module, a function or a place.
fn any_target(invocation: &Invocation, typed: &str) -> Result<String, Error> {
    if code_target::is_place(typed) {
        return place(invocation, typed);
    }
    let environment = &invocation.environment;
    code_target::resolve(typed, &environment.cwd, &Project::find(environment)?.root)
}

fn warn_of_dependents(invocation: &Invocation) -> Result<(), Error> {
    let environment = &invocation.environment;
    let root = Project::find(environment)?.root;
    path_dependents::warn_of_dependents(&root, environment.home.as_deref(), &invocation.output);
    Ok(())
}

/// `Mod.old/arity`, or a place where it is called or defined.
fn function_target(invocation: &Invocation, typed: String) -> Result<String, Error> {
    if code_target::is_place(&typed) {
        return place(invocation, &typed);
    }
    check_target(&typed)?;
    Ok(typed)
}

/// `Mod.old/arity`.
fn check_target(target: &str) -> Result<(), Error> {
    let complete = target.rsplit_once('/').is_some_and(|(function, arity)| {
        arity.parse::<u8>().is_ok()
            && function.starts_with(|c: char| c.is_ascii_uppercase())
            && function
                .rsplit_once('.')
                .is_some_and(|(_, name)| is_function_name(name))
    });
    if complete {
        return Ok(());
    }
    Err(Error::usage(
        format!("'{target}' does not name one function"),
        "write module, function and arity: Shop.Cart.sum/1",
    ))
}

fn check_function_name(name: &str) -> Result<(), Error> {
    let Some(reason) = unfit_name(name) else {
        return Ok(());
    };
    Err(Error::usage(
        format!("'{name}' is not a valid function name: {reason}"),
        "choose a name such as total_price, valid? or fetch!",
    ))
}

fn is_function_name(name: &str) -> bool {
    unfit_name(name).is_none()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn targets_and_names_are_those_of_elixir() {
        for good in ["Shop.Cart.sum/1", "A.valid?/0", "A.save!/2", "A._private/3"] {
            assert!(check_target(good).is_ok(), "{good}");
        }
        for bad in [
            "",
            "sum/1",
            "Shop.Cart/1",
            "Shop.Cart.sum",
            "Shop.Cart.sum/x",
            "Shop.Cart.sum/300",
            "shop.sum/1",
        ] {
            assert!(check_target(bad).is_err(), "{bad}");
        }
        for bad in ["", "Total", "1st", "a-b", "a?b", "?", "a b"] {
            assert!(check_function_name(bad).is_err(), "{bad}");
        }
    }
}
