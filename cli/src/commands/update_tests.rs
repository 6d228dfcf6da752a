//! `aiex update tests TARGET`

use crate::args::UpdateTests;
use crate::code_target;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::project::Project;
use crate::turn::{self, Order};
use aiex_contract::{Operation, Task};

pub(super) fn run(invocation: &Invocation, args: UpdateTests) -> Result<Exit, Error> {
    let project = Project::find(&invocation.environment)?;
    project.check_mix()?;
    let target = code_target::resolve(&args.target, &invocation.environment.cwd, &project.root)?;
    let order = Order {
        notes: Vec::new(),
        task: Task::Refactor {
            operation: Operation::UpdateTests,
            target,
            name: if args.all { "all" } else { "" }.to_owned(),
            mentions: false,
            dry_run: args.change.dry_run,
        },
        place: invocation.place()?,
        model: None,
        change: args.change,
    };
    turn::run(invocation, order)
}
