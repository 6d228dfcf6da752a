//! `fetch_page`: curl in a sandbox without the project, through the proxy, so that redirects meet the list of hosts too.

use std::{path::Path, time::Duration};

use aiex_contract::{ExtraAccess, Need};
use aiex_project::WorkspacePath;
use aiex_sandbox::{Access, Mount, SandboxError};
use aiex_tool_calls::FetchPage;

use super::{super::Executor, exchange::Exchange, sandbox_job_builder::Start};
use crate::{
    access_log::AccessLog,
    egress::is_listed,
    error::{Error, Result},
};

const TIME_LIMIT: Duration = Duration::from_secs(40);
const PAGE_BYTES_MAX: u64 = 8 << 20;
/// Bytes of text in one answer.
const ANSWER_BYTES_MAX: usize = 24 << 10;
const COLUMNS: usize = 160;
const OPTIONS: &str = "-q --silent --show-error --fail --location --max-redirs 5 --globoff --compressed \
    --proto =http,https --proto-redir =http,https --write-out %{content_type} --output page";

impl Executor {
    /// Its host, unless the policy lists that.
    pub(in crate::executor) fn plan_page(&self, wanted: &FetchPage) -> Result<ExtraAccess> {
        let host = wanted.authority().unwrap_or_default();
        let needs = Vec::from_iter(Need::host(&host).filter(|_| !is_listed(&host, &self.hosts())));
        needs.iter().try_for_each(|it| self.check_need(it))?;
        self.check_page().map(|()| ExtraAccess {
            needs,
            ..ExtraAccess::default()
        })
    }

    fn check_page(&self) -> Result<()> {
        if !self.sandbox().tier().has_proxy() {
            let reason = "a host allowlist needs a sandbox".to_owned();
            return Err(SandboxError::Unenforceable { reason }.into());
        }
        self.check_program("curl")
    }

    pub(in crate::executor) fn fetch_page(
        &self,
        wanted: &FetchPage,
        trail: &mut AccessLog,
    ) -> Result<String> {
        self.claim_needs(trail)?;
        let host = wanted.authority().unwrap_or_default();
        is_listed(&host, &self.hosts())
            .then_some(())
            .ok_or(Error::HostUnlisted { host })
            .and_then(|()| self.check_page())
            .inspect_err(|error| trail.refused("connect", &wanted.url, error))?;
        let exchange = Exchange::new(self.sandbox().place())?;
        let most = PAGE_BYTES_MAX.to_string();
        let words = OPTIONS
            .split(' ')
            .chain(["--max-filesize", &most, "--url", &wanted.url]);
        let start = Start {
            project: &WorkspacePath::root(),
            program: Path::new("curl"),
            words: &Vec::from_iter(words.map(str::to_owned)),
            environment: "dev",
            limit: TIME_LIMIT,
        };
        let lent = vec![Mount::same(exchange.shown(), Access::Write)];
        let job = self.plain_job(exchange.shown().into(), &start, lent)?;
        let finished = self.run_online(&["curl".to_owned(), wanted.url.clone()], job, trail)?;
        let failed = |said: String| Error::Unfetched { said };
        if !finished.succeeded() {
            let said = finished.stderr.trim();
            return Err(failed(if said.is_empty() {
                finished.end()
            } else {
                said.to_owned()
            }));
        }
        let body = exchange.text("page").unwrap_or_default();
        let text = as_text(&finished.stdout, body).map_err(failed)?;
        Ok(from_line(
            &aiex_sandbox::output_sanitizing::without_controls(&text),
            wanted.start_line.unwrap_or(1),
        ))
    }
}

fn as_text(content_type: &str, body: String) -> std::result::Result<String, String> {
    if body.len() as u64 > PAGE_BYTES_MAX {
        return Err(format!("it has more than {PAGE_BYTES_MAX} bytes"));
    }
    if body.contains('\0') {
        return Err(format!("it is not text, but {content_type:.100}"));
    }
    if !content_type.to_lowercase().contains("html") {
        return Ok(body);
    }
    let config = html2text::config::plain()
        .allow_width_overflow()
        .link_footnotes(false);
    config
        .string_from_read(body.as_bytes(), COLUMNS)
        .map_err(|error| error.to_string())
}

fn from_line(text: &str, start: usize) -> String {
    let mut answer = String::new();
    for (line, number) in text.lines().zip(1..).skip(start.saturating_sub(1)) {
        if !answer.is_empty() && answer.len() + line.len() > ANSWER_BYTES_MAX {
            return format!("{answer}[cut; continue with start_line {number}]");
        }
        answer.extend([line, "\n"]);
    }
    if answer.is_empty() {
        answer = format!("[the page has {} lines]", text.lines().count());
    }
    answer
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_is_text_without_its_scripts_and_comes_in_parts() {
        let page = "<script>spy()</script><h1>Ecto</h1><p>a &lt; b</p>".to_owned();
        assert_eq!(
            as_text("text/HTML; charset=utf-8", page).unwrap(),
            "# Ecto\n\na < b\n"
        );
        assert!(as_text("image/png", "\0".into()).is_err());
        let long = format!("{}\nend", "x".repeat(ANSWER_BYTES_MAX));
        assert!(from_line(&long, 1).ends_with("continue with start_line 2]"));
        assert_eq!(from_line(&long, 2), "end\n");
    }

    /// The exception for RUSTSEC-2026-0736 in `deny.toml` rests on this.
    #[test]
    fn the_address_of_a_link_is_left_out() {
        let page = "<a href=\"https://example.com/\x1b[2J\">Ecto</a>".to_owned();
        assert_eq!(as_text("text/html", page).unwrap(), "[Ecto]\n");
    }
}
