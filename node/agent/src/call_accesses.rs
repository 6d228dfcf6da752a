//! What the policy is asked about a tool call.

use aiex_policy::AccessKind;
use aiex_tool_calls::{Access, Tool};

/// A call that cannot be read touches nothing: the executor refuses it.
pub(crate) fn accesses(tool: &str, arguments: &str) -> Vec<(AccessKind, String)> {
    let touched = Tool::parse(tool, arguments).map(|tool| tool.accesses());
    let touched = touched.into_iter().flatten().map(|access| match access {
        Access::Read(path) => (AccessKind::Read, path),
        Access::Write(path) | Access::Delete(path) => (AccessKind::Write, path),
        Access::Command(line) => (AccessKind::Command, line),
    });
    let own = (AccessKind::Tool, tool.to_owned());
    std::iter::once(own).chain(touched).collect()
}
