//! Offers the owner of a private node to finish its upgrade, before a command that needs the newest feature level.

use crate::approval::{LEVEL_QUESTION, confirm};
use crate::args::{Command, ShowWhat};
use crate::error::Error;
use crate::invocation::Invocation;
use crate::local_node::LocalNode;
use crate::person::Person;
use aiex_proto::v1::{SetClusterRequest, ShowClusterRequest};

/// The highest level that a feature of this program needs.
pub(super) const NEWEST: u32 = aiex_contract::background::FOLLOWING_LEVEL;

/// Without a terminal or a yes, the node refuses the feature and names the command that raises the level.
pub(super) fn offer(invocation: &Invocation, command: &Command) -> Result<(), Error> {
    let needs_it = match command {
        Command::Ask(args) => args.way.plan || args.away.background || !args.image.is_empty(),
        Command::Chat(args) => args.way.plan,
        other => matches!(
            other,
            Command::Send(_)
                | Command::Compact(_)
                | Command::Unarchive(_)
                | Command::Open(_)
                | Command::Show(ShowWhat::Conflicts(_))
        ),
    };
    let may_be_due = needs_it
        && matches!(invocation.person, Person::Terminal)
        && invocation
            .settings(None)
            .is_ok_and(|it| it.endpoint.is_none())
        && LocalNode::new(&invocation.environment).dir().is_dir();
    if !may_be_due {
        return Ok(());
    }
    let level = invocation
        .call(async |client| Ok(client.show_cluster(ShowClusterRequest::default()).await?))?
        .feature_level;
    let is_task = matches!(command, Command::Send(_))
        || matches!(command, Command::Ask(args) if args.away.background);
    let needed = if is_task {
        NEWEST
    } else {
        aiex_contract::PLANS_LEVEL
    };
    let preview = format!(
        "This needs feature level {needed}, and your private node is at level {level}.\nAfter raising it, the earlier release can no longer open the node's data."
    );
    if level < needed && confirm(invocation, LEVEL_QUESTION, &preview)? {
        let request = SetClusterRequest {
            feature_level: Some(needed),
            ..Default::default()
        };
        invocation.call(async |client| Ok(client.set_cluster(request).await?))?;
    }
    Ok(())
}
