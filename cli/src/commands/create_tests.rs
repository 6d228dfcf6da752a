//! `aiex create tests TARGET`

use crate::args::CreateTests;
use crate::code_target;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::project::Project;
use crate::turn::{self, Order};
use aiex_contract::Task;

pub(super) fn run(invocation: &Invocation, args: CreateTests) -> Result<Exit, Error> {
    let project = Project::find(&invocation.environment)?;
    project.check_mix()?;
    let target = code_target::resolve(&args.target, &invocation.environment.cwd, &project.root)?;
    let order = Order {
        notes: Vec::new(),
        task: Task::CreateTests {
            target,
            dry_run: args.change.dry_run,
            proposed: String::new(),
            doctests: !args.no_doctests,
        },
        place: invocation.place()?,
        model: args.turn.model,
        change: args.change,
    };
    turn::run(invocation, order)
}
