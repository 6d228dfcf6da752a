//! Which commands auto mode runs without a question. No checkpoint covers a database, and a granted service reaches the
//! development database too. So only tests get the services unasked; words only say when to ask beforehand.

use aiex_contract::{ExtraAccess, Need};
use aiex_tool_calls::{RunCommand, starts_others};

use super::{
    super::{Executor, sight::is_git_without_content},
    mix_in_scripts::test_tasks,
};
use crate::{
    git_words::has,
    sandbox::{Finished, Job},
};

const DATABASE_PROGRAMS: &str =
    "psql pg_dump pg_restore createdb dropdb mysql sqlite3 redis-cli iex";
const DATABASE_TASKS: &str = "run eval setup phx.server";
/// Beside tests in one script. They open no connection.
const TEXT_TOOLS: &str = "[ awk cat cd cp cut diff echo eval exit export false find git grep head ls mkdir mv printf rg rm sed seq \
    set sleep sort tail tee test touch tr true uniq wc";
const OFFLINE_TASKS: &str = "compile format credo xref deps.unlock";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum DatabaseUse {
    /// It runs without the services.
    None,
    /// Its own test database.
    Tests,
    Any,
}

impl Executor {
    pub(in crate::executor) fn confines_command(
        &self,
        wanted: &RunCommand,
        access: &ExtraAccess,
    ) -> bool {
        !wanted.background
            && self.sandbox().tier().can_hide_files()
            && !(access.needs.contains(&Need::Git) && self.may_show_private_history(wanted))
            && self.database_use(wanted) != DatabaseUse::Any
    }

    pub(super) fn may_show_private_history(&self, wanted: &RunCommand) -> bool {
        !is_git_without_content(wanted) && self.has_private_history()
    }

    /// Gives the ports that it took away.
    pub(super) fn withhold_services(&self, wanted: &RunCommand, job: &mut Job) -> Vec<u16> {
        if !self
            .prepared
            .as_ref()
            .is_some_and(|prepared| prepared.is_unasked)
        {
            return Vec::new();
        }
        let kept = if self.database_use(wanted) == DatabaseUse::Tests {
            self.services()
        } else {
            Vec::new()
        };
        job.services
            .extract_if(.., |port| !kept.contains(port))
            .collect()
    }

    fn database_use(&self, wanted: &RunCommand) -> DatabaseUse {
        let has_services = !self.services().is_empty() || !self.background.ports().is_empty();
        match database_use(wanted, &self.top_mixfile(), has_services) {
            DatabaseUse::Tests if has_services && self.config.policy.share_test_database => {
                DatabaseUse::Any
            }
            found => found,
        }
    }
}

pub(super) fn remark_on_services(withheld: &[u16], finished: &mut Finished) {
    let output = finished.combined().to_lowercase();
    if let Some(port) = withheld
        .first()
        .filter(|_| output.contains("connect") || output.contains("refused"))
    {
        finished.remark(&format!(
            "nobody was asked, so it ran without the local services; to reach one, call it again with `needs`, such as \"service localhost:{port}\""
        ));
    }
}

fn database_use(wanted: &RunCommand, mixfile: &str, has_services: bool) -> DatabaseUse {
    let (parts, line) = (wanted.parts(), wanted.words().join(" "));
    let tests = test_tasks(&parts, mixfile);
    let environments = Vec::from_iter(
        line.split("MIX_ENV=")
            .skip(1)
            .chain(wanted.env.get("MIX_ENV").map(String::as_str)),
    );
    let is_redirected = environments.iter().any(|rest| !rest.starts_with("test"))
        || ["DATABASE", "PARTITION"]
            .iter()
            .any(|word| line.contains(word));
    let tasks = parts.iter().filter(|words| words[0] == "mix").count();
    let is_all_test = !is_redirected
        && (wanted.env.contains_key("MIX_ENV") || tasks > 0 && environments.len() >= tasks);
    let mut found = DatabaseUse::None;
    let mut has_other_program = false;
    for words in parts.iter().filter(|words| !starts_others(words)) {
        let task = words
            .get(1)
            .filter(|_| words[0] == "mix")
            .map(String::as_str)
            .unwrap_or_default();
        let migrates =
            (task.starts_with("ecto.") || task.starts_with("ash")) && !task.contains("gen");
        if has(OFFLINE_TASKS, task) {
            continue;
        }
        if has(&tests, task) || is_all_test && !task.is_empty() {
            found = DatabaseUse::Tests;
        } else if migrates
            || has_services
                && (has(DATABASE_TASKS, task)
                    || has(DATABASE_PROGRAMS, &words[0])
                    || line.contains("://localhost"))
        {
            return DatabaseUse::Any;
        } else {
            has_other_program |= !has(TEXT_TOOLS, &words[0]);
        }
    }
    let names_service = wanted
        .needs
        .iter()
        .any(|need| matches!(need, Need::Service(_)));
    if names_service
        || has_services && found == DatabaseUse::Tests && (has_other_program || is_redirected)
    {
        return DatabaseUse::Any;
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_tests_get_the_database_without_a_question() {
        for (expected, scripts) in [
            (
                DatabaseUse::None,
                "mix format, mix ecto.gen.migration a, python3 a.py, mix phx.routes | grep a, rm -r lib",
            ),
            (
                DatabaseUse::Tests,
                "mix test, mix format && mix test 2>&1 | tail -5, MIX_ENV=test mix ecto.reset, sed -i s/a/b/ lib/*.ex; timeout 60 mix test",
            ),
            (
                DatabaseUse::Any,
                "mix ecto.reset, mix run a.exs, psql, MIX_ENV=dev mix test, mix test; python3 a.py, MIX_ENV=test mix compile; mix ecto.drop, \
                DATABASE_URL=a mix test, curl http://localhost:4000",
            ),
        ] {
            for script in scripts.split(", ") {
                let command = RunCommand::of_words(["sh", "-c", script].map(str::to_owned).into());
                assert_eq!(database_use(&command, "", true), expected, "{script}");
            }
        }
    }
}
