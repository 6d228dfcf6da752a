//! The servers that run for one session, so that their state, such as an open browser, outlasts a turn.

use super::{McpTransport, PinnedServer, link::ServerLink};
use crate::now_unix_ms;
use crate::tool_host::ExecutorLocation;
use aiex_contract::{ExternalTool, Restrictions};
use aiex_mcp::Error;
use aiex_tools::Executor;
use std::collections::{BTreeMap, HashMap};
use std::path::PathBuf;
use std::sync::mpsc::{Receiver, RecvTimeoutError, TryRecvError, sync_channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// How long after its very first start a turn waits for a server's tools.
const PATIENCE_MS: i64 = 5_000;
/// The same for one that has failed before: time for an application on this machine to answer, and none that anybody notices.
const GLANCE_MS: i64 = 200;
const TRIED_FILE: &str = "mcp-tried.json";

/// A handle; its clones share the servers.
#[derive(Clone, Default)]
pub struct ServerLinks(Arc<Mutex<KeptLinks>>);

#[derive(Default)]
struct KeptLinks {
    links: HashMap<(PathBuf, McpTransport), ServerLink>,
    /// The policy's rules about files, as of the last call. All commands among the links were started under them.
    file_rules: Restrictions,
    adding: Vec<Addition>,
    /// Those of an editor that are not pinned yet. It names them only when it opens the session.
    of_editor: BTreeMap<String, McpTransport>,
    /// Of additions that were tried again before [`ServerLinks::missing`] heard of them.
    failures: Vec<String>,
    /// Each is told once in a session.
    warnings: std::collections::HashSet<String>,
}

struct Addition {
    name: String,
    awaited_until_unix_ms: i64,
    /// Closes without a message when it was added.
    failure: Receiver<String>,
}

impl ServerLinks {
    /// Keeps an editor's server among [`Self::awaited_of_editor`] until it is pinned.
    pub fn await_of_editor(&self, name: String, transport: McpTransport) {
        self.kept().of_editor.insert(name, transport);
    }

    /// The editor's servers that a turn has to try again.
    #[must_use]
    pub fn awaited_of_editor(&self, pinned: &[PinnedServer]) -> BTreeMap<String, McpTransport> {
        let mut kept = self.kept();
        kept.of_editor.retain(|name, transport| {
            !pinned
                .iter()
                .any(|known| known.name == *name && known.transport.extends(transport))
        });
        kept.of_editor.clone()
    }

    /// Tries once to pin a server, on a thread that ends when it has answered, or its time is up.
    pub fn add_in_background(
        &self,
        place: &ExecutorLocation,
        name: String,
        transport: McpTransport,
    ) {
        if self.is_starting(&name) {
            return;
        }
        let is_new = place.state.update(
            TRIED_FILE,
            |tried: &mut std::collections::BTreeSet<String>| Ok(tried.insert(name.clone())),
        );
        let awaited_until_unix_ms = if is_new.unwrap_or(true) {
            now_unix_ms() + PATIENCE_MS
        } else {
            now_unix_ms() + GLANCE_MS
        };
        let ((tell, failure), place) = (
            sync_channel(1),
            ExecutorLocation {
                links: self.clone(),
                ..place.clone()
            },
        );
        self.kept().adding.push(Addition {
            name: name.clone(),
            awaited_until_unix_ms,
            failure,
        });
        std::thread::spawn(move || {
            let listed = super::tools_of(&place, &transport);
            let failure = super::add(&place.state, name.clone(), transport, listed).err();
            if failure.is_none() {
                // it must not come back when the person removes it
                place.links.kept().of_editor.remove(&name);
            }
            failure.map(|error| {
                tell.send(match error {
                    crate::Error::Refused { message, hint, .. } => format!("{message}; {hint}"),
                    other => other.to_string(),
                })
            })
        });
    }

    /// Warnings about those that were to be added and are not there.
    #[must_use]
    pub fn missing(&self) -> Vec<String> {
        let mut adding = std::mem::take(&mut self.kept().adding);
        let mut warnings = std::mem::take(&mut self.kept().failures);
        adding.retain_mut(|it| {
            let left = u64::try_from(it.awaited_until_unix_ms - now_unix_ms()).unwrap_or(0);
            let heard = it.failure.recv_timeout(Duration::from_millis(left));
            let is_starting = heard == Err(RecvTimeoutError::Timeout);
            let late = is_starting.then(|| {
                format!(
                    "the MCP server {} has not answered yet; turns run without it until it does",
                    it.name
                )
            });
            warnings.extend(heard.ok().or(late));
            is_starting
        });
        let mut kept = self.kept();
        kept.adding.extend(adding);
        warnings.retain(|warning| kept.warnings.insert(warning.clone()));
        warnings
    }

    /// Ends all servers; each starts again when it is needed.
    pub fn end_all(&self) {
        self.kept().links.clear();
    }

    pub(super) fn end(&self, place: &ExecutorLocation, transport: &McpTransport) {
        self.kept()
            .links
            .remove(&(place.project_root.clone(), transport.clone()));
    }

    /// Files are masked when a command starts, so those that run under other rules end.
    pub(super) fn obey(&self, restrictions: &Restrictions) {
        let file_rules = Restrictions {
            unreadable: restrictions.unreadable.clone(),
            unwritable: restrictions.unwritable.clone(),
            ..Restrictions::default()
        };
        let mut kept = self.kept();
        if kept.file_rules != file_rules {
            kept.file_rules = file_rules;
            kept.links
                .retain(|(_, transport), _| !matches!(transport, McpTransport::Command { .. }));
        }
    }

    /// Also says whether it was started just now.
    pub(super) fn link(
        &self,
        executor: &Executor,
        place: &ExecutorLocation,
        transport: &McpTransport,
    ) -> Result<(ServerLink, bool), Error> {
        let key = (place.project_root.clone(), transport.clone());
        // held until it is among the links, as the rules must not change meanwhile
        let mut kept = self.kept();
        if let Some(link) = kept.links.get(&key) {
            return Ok((link.clone(), false));
        }
        let link = ServerLink::open(executor, place, transport, &kept.file_rules)?;
        kept.links.insert(key, link.clone());
        Ok((link, true))
    }

    /// A server that has died or restarted meanwhile is connected anew.
    pub(super) fn tools(
        &self,
        executor: &Executor,
        place: &ExecutorLocation,
        transport: &McpTransport,
    ) -> Result<(ServerLink, Vec<ExternalTool>), Error> {
        let cancelled = executor.cancellation();
        let list = |link: ServerLink| {
            link.tools(&cancelled)
                .map(|tools| (link, tools))
                .inspect_err(|_| self.end(place, transport))
        };
        let (link, is_new) = self.link(executor, place, transport)?;
        match list(link) {
            Err(_) if !is_new && !cancelled.is_wanted() => {
                list(self.link(executor, place, transport)?.0)
            }
            listed => listed,
        }
    }

    fn is_starting(&self, name: &str) -> bool {
        let kept = &mut *self.kept();
        let mut is_starting = false;
        for addition in kept.adding.iter().filter(|addition| addition.name == name) {
            match addition.failure.try_recv() {
                Ok(failure) => kept.failures.push(failure),
                Err(error) => is_starting |= error == TryRecvError::Empty,
            }
        }
        is_starting
    }

    fn kept(&self) -> MutexGuard<'_, KeptLinks> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl std::fmt::Debug for ServerLinks {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str("ServerLinks")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_editors_server_is_awaited_until_it_is_pinned_and_its_failure_is_told() {
        let links = ServerLinks::default();
        let server = PinnedServer {
            name: "late".to_owned(),
            transport: McpTransport::command("late", Vec::new(), Vec::new()),
            tools: Vec::new(),
        };
        links.await_of_editor(server.name.clone(), server.transport.clone());
        let (tell, failure) = sync_channel(1);
        links.kept().adding.push(Addition {
            name: server.name.clone(),
            awaited_until_unix_ms: 0,
            failure,
        });
        assert!(links.is_starting("late"));
        tell.send("it is down".to_owned()).unwrap();
        drop(tell);
        assert!(!links.is_starting("late"));
        assert_eq!(links.missing(), ["it is down"]);

        assert!(links.awaited_of_editor(&[]).contains_key("late"));
        assert!(links.awaited_of_editor(&[server]).is_empty());
        assert!(links.awaited_of_editor(&[]).is_empty());
    }
}
