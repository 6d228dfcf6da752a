//! Compares names in rules, budgets and teams with what the cluster knows. An unknown one may exist later, so it only warns.

use crate::services::Services;
use aiex_contract::wildcard_matches;
use aiex_governance::Refusal;
use aiex_policy::project_matches;
use aiex_session::{EventStore as _, SessionQuery};
use std::collections::{BTreeMap, BTreeSet};

const NAMES_MAX: usize = 1_000;
const NAME_BYTES_MAX: usize = 512;
/// Projects are known from so many of the newest sessions.
const SESSIONS_READ: usize = 1_000;
/// So many names of each kind get a suggestion, which compares them with every known one.
const SUGGESTIONS_MAX: usize = 20;
const SIMILARITY_MIN: f64 = 0.75;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum NameKind {
    User,
    Team,
    Token,
    /// `provider/model`.
    Model,
    /// That, or the name that clients ask for.
    Route,
    Project,
}

pub(crate) async fn warnings(
    services: &Services,
    names: &[String],
    sees_projects: bool,
) -> Result<Vec<String>, Refusal> {
    let mut warnings = Vec::new();
    for (kind, names) in by_kind(names)? {
        if kind == NameKind::Project && !sees_projects {
            warnings.push("project names were not checked: that needs the role lead".to_owned());
            continue;
        }
        let known = known(services, kind).await?;
        let fits = if kind == NameKind::Project {
            project_matches
        } else {
            wildcard_matches
        };
        let unknown = names
            .into_iter()
            .filter(|name| !known.iter().any(|it| fits(name, it)));
        for (count, name) in unknown.enumerate() {
            let mut warning = match kind {
                NameKind::User => format!("no user named {name:?} has a token or has logged in"),
                NameKind::Team => format!("there is no team {name:?}"),
                NameKind::Token => format!("there is no token {name:?}"),
                NameKind::Model => format!("no route has the target {name:?}"),
                NameKind::Route => format!("there is no model {name:?}"),
                NameKind::Project => format!("no recent session belongs to the project {name:?}"),
            };
            if kind != NameKind::Token
                && count < SUGGESTIONS_MAX
                && let Some(near) = nearest(name, &known)
            {
                warning = format!("{warning}; did you mean {near:?}?");
            }
            warnings.push(warning);
        }
    }
    Ok(warnings)
}

fn by_kind(names: &[String]) -> Result<BTreeMap<NameKind, Vec<&str>>, Refusal> {
    if names.len() > NAMES_MAX || names.iter().any(|it| it.len() > NAME_BYTES_MAX) {
        return Err(Refusal::invalid(
            format!("at most {NAMES_MAX} names of {NAME_BYTES_MAX} bytes can be checked"),
            "send fewer or shorter names",
        ));
    }
    let mut sorted: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for text in names {
        let (kind, name) = match text.split_once(':') {
            Some(("user", name)) => (NameKind::User, name),
            Some(("team", name)) => (NameKind::Team, name),
            Some(("token", name)) => (NameKind::Token, name),
            Some(("model", name)) => (NameKind::Model, name),
            Some(("route", name)) => (NameKind::Route, name),
            Some(("project", name)) => (NameKind::Project, name),
            _ => {
                return Err(Refusal::invalid(
                    format!("{text:?} is not KIND:NAME"),
                    "the kinds are user, team, token, model, route and project",
                ));
            }
        };
        sorted.entry(kind).or_default().push(name);
    }
    Ok(sorted)
}

async fn known(services: &Services, kind: NameKind) -> Result<BTreeSet<String>, Refusal> {
    Ok(match kind {
        NameKind::User => services
            .tokens
            .list()
            .await?
            .into_iter()
            .map(|it| it.user)
            .collect(),
        NameKind::Token => services
            .tokens
            .list()
            .await?
            .into_iter()
            .map(|it| it.token_id)
            .collect(),
        NameKind::Team => services
            .budgets
            .teams()
            .await?
            .into_iter()
            .map(|it| it.name)
            .collect(),
        NameKind::Model | NameKind::Route => {
            let routes = services.gateway.models();
            let names = routes
                .iter()
                .map(|it| &it.model)
                .filter(|_| kind == NameKind::Route);
            names
                .chain(routes.iter().flat_map(|it| &it.targets))
                .cloned()
                .collect()
        }
        NameKind::Project => {
            let newest = SessionQuery {
                limit: SESSIONS_READ,
                ..SessionQuery::default()
            };
            services
                .journal
                .find(newest)
                .await?
                .sessions
                .into_iter()
                .map(|(_, it)| it.project)
                .collect()
        }
    })
}

pub(crate) fn nearest<'a>(name: &str, known: &'a BTreeSet<String>) -> Option<&'a String> {
    let name = name.to_lowercase();
    let similarity = |other: &str| {
        if other.ends_with(&format!("/{name}")) || strsim::osa_distance(&name, other) == 1 {
            0.99
        } else {
            strsim::jaro_winkler(&name, other)
        }
    };
    let scored = known.iter().map(|it| (similarity(&it.to_lowercase()), it));
    let (score, best) = scored.max_by(|a, b| a.0.total_cmp(&b.0))?;
    (score >= SIMILARITY_MIN).then_some(best)
}
