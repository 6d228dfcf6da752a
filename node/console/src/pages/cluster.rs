//! Nodes, shards, plots and changes. All of it can be read without a quorum.

use super::ConsolePage;
use crate::Topic;
use crate::html::format::{counted, time};
use crate::html::plot::{Stroke, plot, series};
use crate::html::widgets::{WARNING, action, card, card_of, cells, choices, heading, icon, table};
use crate::problem::Fetched;
use crate::routes::PageUrl;
use crate::viewer::Viewer;
use aiex_proto::v1;
use maud::{Markup, html};

/// With more shards, the map only counts them.
const SHARDS_DRAWN_MAX: usize = 24;

type PlotLine = (&'static str, fn(&v1::MetricPoint) -> Option<f64>);

pub(super) async fn page(viewer: &Viewer, url: &PageUrl) -> Fetched<ConsolePage> {
    let wanted = v1::ShowMetricsRequest {
        minutes: url.number("minutes"),
    };
    let (cluster, metrics) = tokio::join!(
        viewer.show_cluster(Default::default()),
        viewer.card("cluster.read", viewer.show_metrics(wanted))
    );
    let cluster = cluster?;
    let nodes = cluster.nodes.iter().map(|it| {
        cells![
            it.node_id,
            node_state(it),
            it.client_address,
            it.zone,
            it.version,
            it.shards_led,
            it.shards_total
        ]
    });
    let shards = cluster.shards.iter().map(|it| {
        cells![
            it.shard,
            shard_state(&cluster, it),
            it.leader_node,
            it.replicas.join(", "),
            it.lag
        ]
    });
    let calls: [PlotLine; 2] = [
        ("all", |it| Some(it.model_calls as f64)),
        ("failed", |it| Some(it.model_failures as f64)),
    ];
    let body = html! {
        (heading("Cluster", choices(url, "minutes", &[("10", "10 min"), ("", "1 hour"), ("1440", "1 day"), ("20160", "14 days")])))
        (health(&cluster))
        div.two {
            (card("Nodes", table("Nodes", ["Node", "State", "Address?", "Zone?", "Version", ">Leads", ">Holds"], nodes, "")))
            (card("Shards", table("Shards", ["Shard", "State", "Leader", "Replicas?", ">Lag?"], shards, "")))
            (card_of("Write latency", &metrics, latency))
            (card_of("Model calls", &metrics, |it| lines(it, "calls", "calls", &calls)))
            (card_of("CPU", &metrics, |it| lines(it, "cpu", "%", &[("of one core, all nodes", |it| Some(it.cpu_percent))])))
            (card_of("Memory", &metrics, |it| lines(it, "memory", "MiB", &[("all nodes", |it| Some((it.rss_bytes >> 20) as f64))])))
            (card_of("Latest changes", &metrics, |it| html! { (table(
                "Changes", ["Time", "Change"], it.changes.iter().map(|it| cells![time(it.at_unix_ms), it.text]), "None in this period.",
            )) (silent_nodes(it)) }))
            @if viewer.may("cluster.operate") {
                (card_of("Slow calls", &metrics, |it| table(
                    "Slow calls",
                    ["Time", "Call", ">ms", "Trace?"],
                    it.slow_calls.iter().map(|it| cells![time(it.ended_unix_ms), it.method, it.duration_ms, html! { code { (it.trace_id) } }]),
                    "No call of 500 ms or more is on record.",
                )))
            }
        }
        @if viewer.may("cluster.operate") { (tolerance_warnings(&cluster)) (maintenance()) }
    };
    Ok(ConsolePage::new("Cluster", body).live(&[Topic::Cluster]))
}

/// The worst problem as the heading, the others below it.
pub(super) fn health(cluster: &v1::ClusterStatus) -> Markup {
    let Some((worst, others)) = cluster.problems.split_first() else {
        return html! { p.dot.ok {
            "The cluster is healthy: " (counted(cluster.nodes.len(), "node")) ", " (counted(cluster.shards.len(), "shard")) "."
            @if let Some(tolerance) = cluster.tolerance().filter(|_| cluster.nodes.len() > 1) { " It tolerates " (tolerance) "." }
            @if cluster.paused { " Shard moves are paused." }
        } };
    };
    let said = |it: &v1::HealthProblem| html! { (it.message) @if it.since_unix_ms > 0 { " (since " (time(it.since_unix_ms)) " UTC)" } ". " };
    html! {
        div.notice.health {
            span.warn { (icon(WARNING)) }
            div {
                h2 { (said(worst)) @if cluster.health == "degraded" && cluster.nodes.iter().all(|it| it.problems.is_empty()) { "Requests are still being served." } }
                p.faint { @for it in others { (said(it)) } a href="/console/cluster" { "See each shard" } }
            }
            div.row {
                code.command { (worst.command) }
                @if !worst.runbook.is_empty() { a href={ "/console/cluster/runbooks/" (worst.runbook) } { "Runbook" } }
            }
        }
    }
}

fn node_state(node: &v1::NodeStatus) -> Markup {
    html! { span class=(if node.state == "up" { "dot ok" } else { "dot warn" }) { (node.state) } }
}

fn shard_state(cluster: &v1::ClusterStatus, shard: &v1::ShardStatus) -> Markup {
    let is_moving = cluster.shards_moving.contains(&shard.shard);
    html! {
        @if shard.leader_node.is_empty() { span.dot.bad { "no leader" } }
        @else if shard.under_replicated { span.dot.warn { "too few replicas" } }
        @else { span.dot.ok { "healthy" } }
        @for node in shard.replicas.iter().filter(|it| cluster.suspects.contains(it)) { "; " (node) " does not answer" }
        @if is_moving { "; moving" }
        @if !shard.moving_from.is_empty() { " from " (shard.moving_from.join(", ")) }
        @if !shard.moving_to.is_empty() { " to " (shard.moving_to.join(", ")) }
    }
}

pub(super) fn map(cluster: &v1::ClusterStatus) -> Markup {
    let drawn = if cluster.shards.len() <= SHARDS_DRAWN_MAX {
        &cluster.shards[..]
    } else {
        &[]
    };
    let role = |node: &String, shard: &v1::ShardStatus| {
        let role = if cluster.suspects.contains(node) {
            "silent"
        } else if shard.leader_node == *node {
            "leader"
        } else {
            "replica"
        };
        shard.replicas.contains(node).then_some(role)
    };
    html! {
        small.row.legend { @for it in ["leader", "replica", "silent"] { span { span class={ "shard " (it) } {} " " (it) } } }
        section.scroll aria-label="Nodes and shards" tabindex="0" { table.map {
            thead { tr {
                th scope="col" { "Node" } th scope="col" { "State" }
                @for shard in drawn { th scope="col" { (shard.shard) } }
                th.num scope="col" { "Leads" }
            } }
            tbody { @for node in &cluster.nodes { tr {
                th scope="row" { b { (node.node_id) } } td { (node_state(node)) }
                @for shard in drawn { td { @if let Some(role) = role(&node.node_id, shard) {
                    span class={ "shard " (role) } { span.sr { (role) } }
                } } }
                td.num { (node.shards_led) }
            } } }
        } }
    }
}

pub(super) fn latency(metrics: &v1::ShowMetricsReply) -> Markup {
    lines(
        metrics,
        "latency",
        "ms",
        &[("p99", |it| it.write_p99_ms), ("p50", |it| it.write_p50_ms)],
    )
}

fn lines(metrics: &v1::ShowMetricsReply, id: &str, unit: &str, lines: &[PlotLine]) -> Markup {
    let points = &metrics.points;
    let step_ms = points
        .get(1)
        .map_or(0, |it| it.at_unix_ms - points[0].at_unix_ms);
    let steps = Vec::from_iter(points.iter().map(|point| {
        let mark = metrics.changes.iter().rfind(|it| {
            it.is_problem && (0..step_ms).contains(&(it.at_unix_ms - point.at_unix_ms))
        });
        (time(point.at_unix_ms), mark.map(|it| it.text.as_str()))
    }));
    let all = Vec::from_iter(lines.iter().map(|(name, value)| {
        series(
            name,
            Stroke::Line,
            points.iter().map(|it| value(it).filter(|_| it.nodes > 0)),
        )
    }));
    html! {
        @if all.iter().flat_map(|it| &it.values).any(Option::is_some) { (plot(id, unit, &steps, &all)) }
        @else { p.faint { "Nothing was recorded in this period." } }
        (silent_nodes(metrics))
    }
}

pub(super) fn silent_nodes(metrics: &v1::ShowMetricsReply) -> Markup {
    html! { @if !metrics.silent_nodes.is_empty() { small { "Without " (metrics.silent_nodes.join(", ")) ", which did not answer." } } }
}

fn tolerance_warnings(cluster: &v1::ClusterStatus) -> Markup {
    let warnings = cluster.nodes.iter().filter_map(|it| match &*it.state {
        "draining" => cluster.stop_warning(&it.node_id),
        "leaving" => cluster.removal_warning(&it.node_id),
        _ => None,
    });
    html! { @for it in warnings { p.notice role="status" { "Warning: " (it) "." } } }
}

/// The node is typed, not picked, so that a slip of the hand does nothing.
fn maintenance() -> Markup {
    html! {
        section.card.stack id="operate" hx-morph-skip {
            h2 { "Maintenance" }
            form.filters method="post" {
                label { "Node to drain or resume" input type="text" name="node" required; }
                (action("drain", "Drain")) (action("resume", "Resume"))
            }
            details { summary { "Remove a node permanently" } form.filters method="post" {
                label { "Node to remove; this cannot be undone" input type="text" name="node" autocomplete="off" required; }
                (action("decommission", "Decommission"))
            } }
        }
    }
}
