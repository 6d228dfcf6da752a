//! Compares one working tree with those of its team, and says as much as the reader may know.
//!
//! Teams and read rules filter before anything is compared or counted.

use super::{closed_files, forget_ended, live_summary};
use crate::grpc::session_service::SessionService;
use crate::services::Services;
use crate::tasks::computing;
use aiex_contract::PathRule;
use aiex_governance::{Refusal, call_audit as audit};
use aiex_proto::conflicts::PARTIAL_HISTORY_SUFFIX;
use aiex_proto::v1::{ConflictReport, ConflictingSession, TreeConflict};
use aiex_radar::{Collision, LiveTree, Urgency, compare};
use aiex_security::{Permit, SessionRead};
use aiex_session::SessionId;
use futures_util::future::try_join_all;
use serde_json::json;
use std::collections::BTreeSet;
use std::sync::Arc;

const LISTED_MAX: usize = 200;
const EXCERPTS_MAX: usize = 20;
const AUDITED_SESSIONS_MAX: usize = 32;

/// Another tree of the team, and where it meets ours.
struct ComparedTree {
    tree: Arc<LiveTree>,
    collisions: Vec<Collision>,
    /// Known only when the reader may watch its session.
    title: Option<String>,
}

pub(crate) fn not_checked(reason: String) -> ConflictReport {
    ConflictReport {
        not_checked: reason,
        ..Default::default()
    }
}

pub(crate) async fn of_tree(
    sessions: &SessionService,
    reader: &Permit<SessionRead>,
    ours: Arc<LiveTree>,
    with_details: bool,
) -> Result<ConflictReport, Refusal> {
    let closed_to = |user: &str| closed_files(&sessions.services, user, &ours.key.project);
    let closed = match (
        closed_to(&reader.principal().user),
        closed_to(&ours.key.user),
    ) {
        (Ok(one), Ok(other)) => [one, other].concat(),
        (Err(reason), _) | (_, Err(reason)) => return Ok(not_checked(reason)),
    };
    let (services, permit, tree) = (
        Arc::clone(&sessions.services),
        reader.clone(),
        Arc::clone(&ours),
    );
    let compared = computing(move || compare_with_team(&services, &permit, &tree, &closed)).await?;
    let live = compared.into_iter().map(|mut other| async move {
        other
            .collisions
            .retain(|it| with_details || it.kind.urgency() != Urgency::Caller);
        let Some(session) = other
            .tree
            .session
            .filter(|_| with_details || !other.collisions.is_empty())
        else {
            return Ok::<_, Refusal>(Some(other));
        };
        let summary = live_summary(&sessions.services, session).await?;
        Ok(summary.map(|it| ComparedTree {
            title: sessions.may_read(&it, Some(reader)).then_some(it.title),
            ..other
        }))
    });
    let live = Vec::from_iter(try_join_all(live).await?.into_iter().flatten());
    let met = Vec::from_iter(
        live.iter()
            .filter(|it| !it.collisions.is_empty())
            .filter_map(|it| it.tree.session)
            .take(AUDITED_SESSIONS_MAX),
    );
    if !met.is_empty() {
        audit::shows_content();
        audit::about(&ours.key.project, json!({"conflicts_with": met}));
    }
    if with_details {
        let dropped = dropped_sessions(&sessions.services, &ours);
        forget_ended(&sessions.services, dropped).await;
    }
    let dropped_trees = count_dropped(&sessions.services, reader, &ours);
    let now_unix_ms = sessions.services.now_unix_ms();
    computing(move || ConflictReport {
        dropped_trees,
        ..to_wire(&ours, &live, with_details, now_unix_ms)
    })
    .await
}

fn dropped_sessions(services: &Services, ours: &LiveTree) -> BTreeSet<SessionId> {
    let board = services.radar.board.borrow();
    let near = board.dropped().filter(|tree| tree.can_meet(ours));
    near.filter_map(|tree| tree.session).collect()
}

/// The team's trees that would have been compared, had the board not dropped them.
fn count_dropped(services: &Services, reader: &Permit<SessionRead>, ours: &LiveTree) -> u32 {
    let users = Vec::from_iter(
        services
            .radar
            .board
            .borrow()
            .dropped()
            .filter(|tree| tree.can_meet(ours))
            .map(|tree| tree.key.user.clone()),
    );
    let of_team = users.iter().filter(|user| {
        is_in_team(services, reader, ours, user)
            && closed_files(services, user, &ours.key.project).is_ok()
    });
    of_team.count() as u32
}

fn is_in_team(
    services: &Services,
    reader: &Permit<SessionRead>,
    ours: &LiveTree,
    other: &str,
) -> bool {
    let is_colleague = |user: &str| services.security.policy.are_colleagues(user, other);
    is_colleague(&ours.key.user) && (reader.covers_all() || is_colleague(&reader.principal().user))
}

fn compare_with_team(
    services: &Services,
    reader: &Permit<SessionRead>,
    ours: &LiveTree,
    closed: &[PathRule],
) -> Vec<ComparedTree> {
    let is_other = |it: &&Arc<LiveTree>| it.can_meet(ours);
    let others = Vec::from_iter(
        services
            .radar
            .board
            .borrow()
            .trees()
            .filter(is_other)
            .cloned(),
    );
    Vec::from_iter(others.into_iter().filter_map(|tree| {
        is_in_team(services, reader, ours, &tree.key.user).then_some(())?;
        let theirs = closed_files(services, &tree.key.user, &tree.key.project).ok()?;
        let is_closed = |path: &str| closed.iter().chain(&theirs).any(|rule| rule.covers(path));
        let open = Some(tree.footprint.without(is_closed)).filter(|it| !it.is_empty())?;
        let collisions = compare(&ours.footprint.without(is_closed), &open);
        Some(ComparedTree {
            tree,
            collisions,
            title: None,
        })
    }))
}

fn to_wire(
    ours: &LiveTree,
    others: &[ComparedTree],
    with_details: bool,
    now_unix_ms: i64,
) -> ConflictReport {
    let mut all = Vec::new();
    for other in others {
        for it in &other.collisions {
            let parts = json!([
                ours.key,
                other.tree.pseudonym,
                it.kind.as_str(),
                it.path,
                it.name
            ]);
            all.push((
                blake3::hash(parts.to_string().as_bytes()).to_hex(),
                it,
                other,
            ));
        }
    }
    // by nothing of the other side, which the order would give away
    all.sort_by_key(|&(id, it, _)| (it.kind, &it.path, it.line, id));
    let mut report = ConflictReport {
        compared_trees: others.len() as u32,
        left_out: all.len().saturating_sub(LISTED_MAX) as u32,
        reported_unix_ms: ours.reported_unix_ms,
        ..Default::default()
    };
    for (number, (id, it, ComparedTree { tree, title, .. })) in
        all.into_iter().take(LISTED_MAX).enumerate()
    {
        let excerpt = || tree.footprint.excerpt(&it.theirs.0, it.theirs.1);
        let other = title
            .clone()
            .zip(tree.session)
            .map(|(title, session)| ConflictingSession {
                session_id: session.to_string(),
                user: tree.key.user.clone(),
                title,
                reported_unix_ms: tree.reported_unix_ms,
                path: it.theirs.0.clone(),
                diff: (with_details && number < EXCERPTS_MAX)
                    .then(excerpt)
                    .flatten()
                    .unwrap_or_default(),
            });
        let list = match it.kind.urgency() {
            Urgency::Conflict => &mut report.conflicts,
            Urgency::Overlap => &mut report.overlaps,
            Urgency::Caller => &mut report.callers,
        };
        let named = tree.shows_name.then_some(tree);
        list.push(TreeConflict {
            id: id[..16].to_owned(),
            kind: it.kind.as_str().to_owned(),
            path: it.path.clone(),
            line: it.line,
            name: it.name.clone(),
            message: message(it, tree),
            other,
            age_hours: u32::try_from((now_unix_ms - tree.reported_unix_ms) / 3_600_000).ok(),
            user: named.map(|it| it.key.user.clone()).unwrap_or_default(),
            branch: named.map(|it| it.branch.clone()).unwrap_or_default(),
        });
    }
    report
}

/// Says so when the version at which two branches part may be among those that the other side could not send.
fn message(collision: &Collision, theirs: &LiveTree) -> String {
    let is_partial = [&collision.path, &collision.theirs.0]
        .into_iter()
        .filter_map(|path| theirs.digests.get(path))
        .any(|digest| digest.ends_with(PARTIAL_HISTORY_SUFFIX));
    let mut message = collision.message();
    if is_partial {
        message.push_str("; this may be false if you share commits, as their branch has more file versions than are compared");
    }
    message
}

#[cfg(test)]
mod tests {
    use super::*;
    use aiex_radar::CollisionKind;

    #[test]
    fn a_conflict_is_uncertain_where_the_other_side_lacks_versions() {
        for (our_path, their_path, is_uncertain) in [
            ("cut.ex", "cut.ex", true),
            ("ours.ex", "cut.ex", true),
            ("cut.ex", "whole.ex", true),
            ("whole.ex", "whole.ex", false),
        ] {
            let digests = [("cut.ex", "a-b-16-partial"), ("whole.ex", "a-b-16")];
            let other = ComparedTree {
                tree: Arc::new(LiveTree {
                    digests: digests
                        .map(|(path, digest)| (path.to_owned(), digest.to_owned()))
                        .into(),
                    ..Default::default()
                }),
                collisions: vec![Collision {
                    kind: CollisionKind::CallsRemoved,
                    path: our_path.to_owned(),
                    name: "Price.plus/2".to_owned(),
                    line: 1,
                    theirs: (their_path.to_owned(), 1),
                }],
                title: None,
            };
            let report = to_wire(&LiveTree::default(), &[other], false, 0);
            assert_eq!(
                report.conflicts[0].message.contains("may be false"),
                is_uncertain,
                "{our_path} and {their_path}"
            );
        }
    }
}
