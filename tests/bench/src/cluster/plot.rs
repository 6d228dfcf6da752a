//! The comparison as a picture: writes a second and their slowest hundredth by load, and how long a killed leader is missed.

use crate::cluster::driver::Calls;
use crate::cluster::rounds::{Load, WORKLOADS};
use crate::cluster::{Figures, System};
use crate::distribution::median;
use crate::drawing::{Area, COLOURS, HEADROOM, INK, bars, name_columns, sheet, text};
use plotters::prelude::*;
use plotters::style::text_anchor::{HPos, Pos, VPos};
use std::path::Path;

const DRAWN: [System; 2] = [System::Aiex, System::Etcd];

/// Draws `figures` into a PNG file.
pub(crate) fn draw(figures: &Figures, file: &Path) -> anyhow::Result<()> {
    let note = "three members each, 256 bytes, every write synced; m: merged, c: a connection each";
    let by_clients = |figure: fn(&Load) -> f64| {
        WORKLOADS.map(|workload @ (clients, calls)| {
            let of = |system| figures.rounds.median(system, workload, figure);
            let mark = match calls {
                Calls::PerWrite => "",
                Calls::Merged => " m",
                Calls::OwnConnection => " c",
            };
            (format!("{clients}{mark}"), DRAWN.map(of))
        })
    };
    let names = DRAWN.map(|system| system.to_string());
    sheet(file, names, note, |[rates, slowest, kills]| {
        let title = "writes a second, by clients";
        bars(rates, title, by_clients(|load| load.per_second))?;
        let title = "p99 of a write in ms, by clients";
        bars(slowest, title, by_clients(|load| load.p99_ms))?;
        failovers(kills, figures)
    })
}

/// One dot for each kill of a leader, and a line at their middle.
fn failovers(area: &Area<'_>, figures: &Figures) -> anyhow::Result<()> {
    let all = figures.calm.values().flat_map(|calm| &calm.kills_ms);
    let highest = all.copied().fold(1_000.0, f64::max) / 1e3;
    let mut chart = ChartBuilder::on(area)
        .caption(
            "seconds from kill -9 of the leader to the next write",
            text(19),
        )
        .margin(8)
        .x_label_area_size(30)
        .y_label_area_size(64)
        .build_cartesian_2d(0.0..DRAWN.len() as f64, 0.0..highest * HEADROOM)?;
    chart
        .configure_mesh()
        .disable_x_mesh()
        .disable_x_axis()
        .light_line_style(TRANSPARENT)
        .bold_line_style(INK.mix(0.12))
        .y_label_style(text(14))
        .y_label_formatter(&|value| format!("{value:.1}"))
        .draw()?;
    for ((column, system), colour) in DRAWN.into_iter().enumerate().zip(COLOURS) {
        let kills = figures.calm.get(&system).map(|calm| &calm.kills_ms);
        let Some(times) = kills.filter(|kills| !kills.is_empty()) else {
            continue;
        };
        let (left, middle) = (column as f64, median(times) / 1e3);
        let step = 0.6 / times.len() as f64;
        chart.draw_series(times.iter().enumerate().map(|(nth, time)| {
            let at = left + 0.2 + step * (nth as f64 + 0.5);
            Circle::new((at, time / 1e3), 5, colour.filled())
        }))?;
        let line = [(left + 0.15, middle), (left + 0.85, middle)];
        chart.draw_series([PathElement::new(line, colour.stroke_width(2))])?;
        let beside = text(15).pos(Pos::new(HPos::Left, VPos::Center));
        chart.draw_series([Text::new(
            format!("{middle:.2}"),
            (left + 0.87, middle),
            beside,
        )])?;
    }
    name_columns(&chart, DRAWN.map(|system| system.to_string()))
}
