//! `aiex show metrics`

use super::json_replies;
use crate::args::ShowMetrics;
use crate::environment::time_zone;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::table::{bytes, duration, table, time};
use crate::theme::Theme;
use aiex_proto::v1::{ShowMetricsReply, ShowMetricsRequest};

pub(super) fn run(invocation: &Invocation, args: &ShowMetrics) -> Result<Exit, Error> {
    let wanted = ShowMetricsRequest {
        minutes: args.hours * 60,
    };
    let reply = invocation.call(async |client| Ok(client.show_metrics(wanted).await?))?;
    invocation
        .output
        .either(&json_replies::derived(&reply), |theme| text(&reply, theme))?;
    for node in &reply.silent_nodes {
        invocation.output.warn(&format!(
            "{node} did not answer, so its metrics are missing"
        ));
    }
    Ok(Exit::Done)
}

fn text(reply: &ShowMetricsReply, theme: Theme) -> String {
    let zone = time_zone();
    let ms = |value: Option<f64>| value.map_or("-".to_owned(), |it| format!("{it} ms"));
    let points = Vec::from_iter(reply.points.iter().filter(|it| it.nodes > 0).map(|it| {
        [
            time(it.at_unix_ms, &zone),
            it.writes.to_string(),
            ms(it.write_p50_ms),
            ms(it.write_p99_ms),
            it.model_calls.to_string(),
            format!("{} %", it.cpu_percent),
            bytes(it.rss_bytes),
        ]
    }));
    let providers = Vec::from_iter(reply.providers.iter().map(|it| {
        [
            it.target.clone(),
            it.calls.to_string(),
            it.failures.to_string(),
            ms(it.first_output_ms.map(|it| it as f64)),
            match it.paused_ms {
                0 => it.outcome.clone(),
                left => format!("{}; paused for {}", it.outcome, duration(left)),
            },
        ]
    }));
    let changes = Vec::from_iter(
        reply
            .changes
            .iter()
            .rev()
            .map(|it| [time(it.at_unix_ms, &zone), it.text.clone()]),
    );
    [
        table(
            [
                "TIME",
                "WRITES",
                "P50",
                "P99",
                "MODEL CALLS",
                "CPU",
                "MEMORY",
            ],
            &points,
            "no samples yet; nodes take one every 10 seconds",
            theme,
        ),
        table(
            ["TARGET", "CALLS", "FAILED", "FIRST OUTPUT", "LAST CALL"],
            &providers,
            "no model calls",
            theme,
        ),
        table(["TIME", "CHANGE"], &changes, "no changes", theme),
    ]
    .join("\n\n")
}
