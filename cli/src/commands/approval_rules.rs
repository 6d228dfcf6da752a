//! `aiex create rule`, `list rules` and `revoke rule`

use crate::args::CreateRule;
use crate::environment::{now_unix_ms, time_zone};
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::output::printable;
use crate::present::table::{table, time};
use aiex_executor::rules::{self, AllowRule};
use serde_json::json;

pub(super) fn create(invocation: &Invocation, args: CreateRule) -> Result<Exit, Error> {
    let expires_unix_ms = args
        .expires_in
        .map(|ms| now_unix_ms().saturating_add_unsigned(ms));
    let is_script = args.argv[0].contains(|it: char| it == '=' || it.is_whitespace());
    if is_script && args.prefix {
        return Err(Error::usage(
            "a prefix is a list of words, not a script",
            "leave out the quotes: aiex create rule --prefix mix credo",
        ));
    }
    if args.argv.last().is_some_and(|it| it == "*") {
        invocation
            .output
            .warn("* is no wildcard in a rule; to allow any arguments, use --prefix");
    }
    let argv = if is_script {
        vec!["sh".to_owned(), "-c".to_owned(), args.argv.join(" ")]
    } else {
        args.argv
    };
    let rule = AllowRule {
        expires_unix_ms,
        ..if args.prefix {
            AllowRule::of_prefix(&argv)
        } else if let [tool] = &argv[..]
            && tool.starts_with(aiex_contract::EXTERNAL_TOOL_PREFIX)
        {
            AllowRule::of_tool(tool)
        } else {
            AllowRule::of_command(argv)
        }
    };
    rule.store(&invocation.workplace()?.state, now_unix_ms())?;
    invocation.output.either(&rule, |_| {
        format!("rule {} allows: {}", rule.id, printable(&rule.allows))
    })?;
    Ok(Exit::Done)
}

pub(super) fn list(invocation: &Invocation) -> Result<Exit, Error> {
    let rules = rules::list(&invocation.workplace()?.state, now_unix_ms());
    invocation
        .output
        .either(&json!({"rules": rules}), |theme| {
            let until = |rule: &AllowRule| {
                rule.expires_unix_ms
                    .map_or("never".to_owned(), |end| time(end, &time_zone()))
            };
            let rows: Vec<_> = rules
                .iter()
                .map(|rule| [rule.id.clone(), until(rule), rule.allows.clone()])
                .collect();
            table(
                ["RULE", "EXPIRES", "ALLOWS"],
                &rows,
                "no rules: every command that may write needs approval",
                theme,
            )
        })?;
    Ok(Exit::Done)
}

pub(super) fn revoke(invocation: &Invocation, id: &str) -> Result<Exit, Error> {
    let rule = rules::revoke(&invocation.workplace()?.state, id)?;
    invocation.output.either(&rule, |_| {
        format!("needs approval again: {}", printable(&rule.allows))
    })?;
    Ok(Exit::Done)
}
