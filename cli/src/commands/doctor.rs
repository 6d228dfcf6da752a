//! `aiex doctor`: tries everything a turn needs and says what is wrong, without changing the project.

mod bug_report;

use super::feature_level::NEWEST;
use crate::config::Settings;
use crate::environment::{self, Environment};
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::{Invocation, Workplace};
use crate::local_node::{LocalNode, Record};
use crate::output::printable;
use crate::route::Route;
use crate::theme::Theme;
use aiex_executor::tool_host::{Capabilities, ToolHost};
use aiex_proto::v1::{
    ClusterStatus, ListModelsReply, ListModelsRequest, ShowClusterRequest, WhoAmIRequest,
};
use aiex_tools::CheckupLine;
use aiex_tools::sandbox::Tier;
use serde::Serialize;
use std::path::PathBuf;

/// The model that is always there: what the analysis knows.
const OFFLINE_MODEL: &str = "offline";

/// How a check came out.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum State {
    Ok,
    Warn,
    Fail,
}

/// One line of the report.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
struct Check {
    name: &'static str,
    state: State,
    message: String,
    hint: String,
}

#[derive(Debug, Serialize)]
struct Report {
    checks: Vec<Check>,
}

pub(super) fn run(invocation: &Invocation, is_report: bool) -> Result<Exit, Error> {
    let settings = invocation.settings(None);
    let mut checks = vec![config_check(invocation, settings.as_ref())];
    checks.extend(variables_check());
    let settings = settings.unwrap_or_default();
    match invocation.workplace() {
        Ok(workplace) => {
            checks.extend(project_checks(&workplace, &invocation.environment));
            checks.extend(setup_checks(&workplace));
            checks.extend(integration_checks(invocation, &workplace));
            invocation.output.progress("testing the sandbox");
            checks.extend(tool_checks(invocation, &settings, &workplace));
        }
        Err(error) => checks.push(failed("project", &error)),
    }
    if checks.iter().all(|check| check.name != "git") {
        checks.push(untried_git(invocation));
    }
    invocation.output.progress("checking the cluster");
    checks.extend(cluster_checks(invocation, &settings));
    invocation.output.rest();
    let failing = checks.iter().any(|check| check.state == State::Fail);
    if is_report {
        bug_report::prepare(&mut checks, &invocation.environment.variables.0);
    }
    let report = Report { checks };
    invocation
        .output
        .either(&report, |theme| text(&report, theme))?;
    Ok(if failing { Exit::Failed } else { Exit::Done })
}

fn text(report: &Report, theme: Theme) -> String {
    let line = |check: &Check| {
        let mark = match check.state {
            State::Ok => theme.good("ok  "),
            State::Warn => theme.warning("warn"),
            State::Fail => theme.bad("fail"),
        };
        let mut line = format!("{mark}  {:<8}  {}", check.name, printable(&check.message));
        if !check.hint.is_empty() {
            line.push_str(&format!(
                "\n                {}",
                theme.faint(&format!("hint: {}", printable(&check.hint)))
            ));
        }
        line
    };
    report
        .checks
        .iter()
        .map(line)
        .collect::<Vec<_>>()
        .join("\n")
}

fn check(
    name: &'static str,
    state: State,
    message: impl Into<String>,
    hint: impl Into<String>,
) -> Check {
    Check {
        name,
        state,
        message: message.into(),
        hint: hint.into(),
    }
}

fn ok(name: &'static str, message: impl Into<String>) -> Check {
    check(name, State::Ok, message, "")
}

fn failed(name: &'static str, error: &Error) -> Check {
    // Who reads this has asked the doctor already.
    let hints = error.hint().split("; ");
    let others: Vec<&str> = hints.filter(|hint| !hint.contains("aiex doctor")).collect();
    check(name, State::Fail, error.to_string(), others.join("; "))
}

fn config_check(invocation: &Invocation, settings: Result<&Settings, &Error>) -> Check {
    let file = Settings::file(&invocation.environment);
    match settings {
        Ok(_) if file.exists() => ok("config", file.display().to_string()),
        Ok(_) => ok(
            "config",
            format!("defaults ({} does not exist)", file.display()),
        ),
        Err(error) => failed("config", error),
    }
}

fn variables_check() -> Option<Check> {
    let unread = environment::unread_variables();
    (!unread.is_empty()).then(|| {
        check(
            "shell",
            State::Warn,
            format!("unknown variables are ignored: {}", unread.join(", ")),
            "aiex --help lists the supported variables",
        )
    })
}

fn project_checks(workplace: &Workplace, environment: &Environment) -> Vec<Check> {
    let project = &workplace.project;
    let named = format!("{} in {}", project.name, project.root.display());
    vec![
        if project.has_mix() {
            ok("project", named)
        } else if project.is_home(environment) {
            check(
                "project",
                State::Warn,
                format!(
                    "{} is your home directory: questions work, but hidden directories are skipped",
                    project.root.display()
                ),
                "change to a Mix project, so that answers can use its code; or run aiex create project",
            )
        } else {
            check(
                "project",
                State::Warn,
                format!("{named}, without mix.exs"),
                "change to a Mix project to compile and test",
            )
        },
        ok("state", project.state_dir.display().to_string()),
    ]
}

fn setup_checks(workplace: &Workplace) -> Vec<Check> {
    let (used, unused) = crate::inventory::inventory(workplace);
    let unused = unused
        .into_iter()
        .map(|(what, hint)| check("agents", State::Warn, format!("not used: {what}"), hint));
    let warnings = workplace
        .setup
        .warnings
        .iter()
        .chain(&workplace.setup.unreadable)
        .map(|it| check("agents", State::Warn, it, ""));
    let about_exclude = workplace.excluded().map_or_else(
        |error| vec![error.to_string()],
        |excluded| excluded.warnings(&workplace.project.root),
    );
    let about_exclude = about_exclude
        .into_iter()
        .map(|warning| check("exclude", State::Warn, warning, ""));

    used.into_iter()
        .map(|it| ok("agents", format!("used: {it}")))
        .chain(unused)
        .chain(warnings)
        .chain(about_exclude)
        .collect()
}

fn integration_checks(invocation: &Invocation, workplace: &Workplace) -> Vec<Check> {
    let agents = clap::ValueEnum::value_variants().iter();
    let checks = agents.filter_map(|agent| {
        match super::integrations::state(invocation, workplace, *agent) {
            Ok(state) => state.map(|message| ok("agents", message)),
            Err(error) => Some(check(
                "agents",
                State::Warn,
                error.to_string(),
                error.hint(),
            )),
        }
    });
    checks.collect()
}

fn tool_checks(invocation: &Invocation, settings: &Settings, workplace: &Workplace) -> Vec<Check> {
    let place = invocation.tools_place(workplace, settings);
    let found = ToolHost::start(place)
        .map_err(Error::from)
        .and_then(|starting| {
            invocation.block_on(async {
                let mut host = starting.ready().await?;
                let can_run = host.capabilities.elixir_available
                    && host.capabilities.sandbox_tier != Tier::None.name();
                let lines = if can_run {
                    crate::single_calls::checkup(&mut host, invocation).await?
                } else {
                    Vec::new()
                };
                Ok((host.capabilities, lines))
            })
        });
    match found {
        Ok((capabilities, lines)) => {
            let mut checks = vec![sandbox_check(&capabilities)];
            checks.extend(lines.is_empty().then(|| untried_elixir(&capabilities)));
            checks.extend(lines.into_iter().map(tried));
            checks
        }
        Err(error) => vec![failed("tools", &error)],
    }
}

fn tried(line: CheckupLine) -> Check {
    match line.found {
        Ok(message) => ok(line.name, message),
        // most projects need neither
        Err(obstacle) if ["loopback", "cc"].contains(&line.name) => {
            check(line.name, State::Warn, obstacle.cause, obstacle.remedy)
        }
        Err(obstacle) => check(line.name, State::Fail, obstacle.cause, obstacle.remedy),
    }
}

fn untried_elixir(capabilities: &Capabilities) -> Check {
    let (message, hint) = if capabilities.elixir_available {
        ("not tested, because there is no sandbox", "")
    } else {
        (
            "mix was not found: changes cannot be compiled or tested",
            "install Elixir 1.14 or later, or put it on the PATH",
        )
    };
    check("elixir", State::Warn, message, hint)
}

fn sandbox_check(capabilities: &Capabilities) -> Check {
    let note = &capabilities.sandbox_note;
    let tier = &capabilities.sandbox_tier;
    let message = if note.is_empty() {
        tier.clone()
    } else {
        format!("{tier}: {note}")
    };
    let limits = [Tier::Landlock, Tier::Seatbelt, Tier::Unsandboxed]
        .into_iter()
        .find(|known| known.name() == tier)
        .map(Tier::limits);
    let message = limits.map_or_else(|| message.clone(), |limits| format!("{message}; {limits}"));
    match tier.as_str() {
        "bubblewrap" | "seatbelt" => ok("sandbox", message),
        "container" => ok(
            "sandbox",
            "container: your command prefix replaces the sandbox",
        ),
        "none" => check("sandbox", State::Fail, message, capabilities.sandbox_remedy),
        _ => check("sandbox", State::Warn, message, capabilities.sandbox_remedy),
    }
}

fn untried_git(invocation: &Invocation) -> Check {
    let path = invocation
        .environment
        .search_path
        .clone()
        .unwrap_or_default();
    let found: Option<PathBuf> = std::env::split_paths(&path)
        .map(|dir| dir.join("git"))
        .find(|candidate| candidate.is_file());
    match found {
        Some(git) => ok(
            "git",
            format!("{}; not tried in the sandbox", git.display()),
        ),
        None => check(
            "git",
            State::Warn,
            "git was not found",
            "Git is optional: aiex, including undo, works without it",
        ),
    }
}

fn cluster_checks(invocation: &Invocation, settings: &Settings) -> Vec<Check> {
    let configured = match settings.endpoints() {
        Ok(configured) => configured,
        Err(error) => return vec![failed("endpoint", &error)],
    };
    let mut checks = Vec::new();
    if configured.is_none() {
        let local = LocalNode::new(&invocation.environment);
        match local.running() {
            None => return vec![local_check(&local)],
            Some(record) => checks.extend(changed_check(&local, &record)),
        }
    }
    match invocation.route_as_it_is(settings) {
        Ok(route) => checks.extend(reach(invocation, &route)),
        Err(error) => checks.push(failed("endpoint", &error)),
    }
    checks
}

/// Nothing while the private node knows the settings of today.
fn changed_check(local: &LocalNode, record: &Record) -> Option<Check> {
    let changed = local.changed_settings(record);
    (!changed.is_empty()).then(|| {
        check(
            "settings",
            State::Warn,
            format!(
                "{} changed after the private node was started",
                changed.join(", ")
            ),
            "the next command restarts it; or run: aiex stop local",
        )
    })
}

/// The private node is not started by a look at it.
fn local_check(local: &LocalNode) -> Check {
    if let Some(error) = local.missing_variable(|_| true) {
        return failed("endpoint", &error);
    }
    match local.find_binary() {
        Ok(binary) => ok(
            "endpoint",
            format!(
                "none is configured; {} will be started when it is needed",
                binary.display()
            ),
        ),
        Err(error) => failed("endpoint", &error),
    }
}

fn reach(invocation: &Invocation, route: &Route) -> Vec<Check> {
    let asked = invocation.block_on(async {
        let client = route.connect().await?;
        let cluster = client.show_cluster(ShowClusterRequest {}).await;
        let identity = client.who_am_i(WhoAmIRequest {}).await;
        let models = client.list_models(ListModelsRequest {}).await;
        Ok((cluster, identity, models))
    });
    let (cluster, identity, models) = match asked {
        Ok(asked) => asked,
        Err(error) => return vec![failed("endpoint", &error)],
    };
    let endpoint = match cluster {
        Ok(cluster) => cluster_check(&route.endpoints.to_string(), &cluster),
        Err(error) => failed("endpoint", &error.into()),
    };
    let token = match identity {
        Ok(identity) => ok(
            "token",
            format!("{} ({})", identity.user, identity.roles.join(", ")),
        ),
        Err(error) => failed("token", &error.into()),
    };
    let mut checks = vec![endpoint, token];
    // A cluster that does not answer is told above.
    checks.extend(models.ok().map(|models| models_check(&models, route)));
    checks
}

/// Without a model everything but conversation works, which is easily taken for all there is.
fn models_check(models: &ListModelsReply, route: &Route) -> Check {
    let names = models.models.iter().map(|model| model.name.as_str());
    let asked: Vec<&str> = names.filter(|name| *name != OFFLINE_MODEL).collect();
    let health = models.models.iter().flat_map(|model| &model.health);
    let mut failing: Vec<_> = health
        .filter(|it| it.outcome != "ok")
        .map(|it| format!("{} ({})", it.target, it.outcome))
        .collect();
    failing.sort();
    failing.dedup();
    if !failing.is_empty() {
        let message = format!("the last model call failed at {}", failing.join(", "));
        return check("models", State::Warn, message, "see: aiex list models");
    }
    if !asked.is_empty() {
        return ok("models", asked.join(", "));
    }
    let hint = match &route.local {
        Some(local) => format!(
            "run 'aiex create config', or add a provider and a route to {}",
            local.node_config().display()
        ),
        None => "ask the cluster's operator to add models to its configuration".to_owned(),
    };
    check(
        "models",
        State::Warn,
        "none is configured: answers come from the code alone",
        hint,
    )
}

fn cluster_check(endpoints: &str, cluster: &ClusterStatus) -> Check {
    let ClusterStatus {
        answered_by,
        health,
        reasons,
        ..
    } = cluster;
    let answer = format!("{endpoints} answers: node {answered_by}, cluster {health}");
    let state = match health.as_str() {
        "healthy" if (1..NEWEST).contains(&cluster.feature_level) => {
            let hint =
                format!("once you will not roll back: aiex set cluster --feature-level {NEWEST}");
            return check(
                "endpoint",
                State::Warn,
                format!(
                    "{answer}, but at feature level {}, so newer features are off",
                    cluster.feature_level
                ),
                hint,
            );
        }
        "healthy" => return ok("endpoint", answer),
        "degraded" => State::Warn,
        _ => State::Fail,
    };
    let answer = format!("{answer}: {}", reasons.join("; "));
    check("endpoint", state, answer, "see: aiex show cluster")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_report_has_a_line_and_a_hint_for_each_check() {
        let report = Report {
            checks: vec![
                ok("config", "defaults"),
                check("elixir", State::Warn, "mix was not found", "install Elixir"),
                failed("endpoint", &Error::usage("no\u{1b}[2J", "yes")),
            ],
        };
        insta::assert_snapshot!(text(&report, Theme::default()), @r"
        ok    config    defaults
        warn  elixir    mix was not found
                        hint: install Elixir
        fail  endpoint  no[2J
                        hint: yes
        ");
    }
}
