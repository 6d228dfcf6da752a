//! A plot is a table, which the script draws. So it can be read without sight and without script.

use maud::{Markup, html};

#[derive(Clone, Copy)]
pub(crate) enum Stroke {
    Line,
    Dashed,
    /// Stacked on those before it.
    Bars,
}

pub(crate) struct PlotSeries {
    pub(crate) name: String,
    pub(crate) stroke: Stroke,
    pub(crate) values: Vec<Option<f64>>,
}

pub(crate) fn series(
    name: &str,
    stroke: Stroke,
    values: impl Iterator<Item = Option<f64>>,
) -> PlotSeries {
    PlotSeries {
        name: name.to_owned(),
        stroke,
        values: values.collect(),
    }
}

/// Each step has a label, and may have a mark.
pub(crate) fn plot(
    id: &str,
    unit: &str,
    steps: &[(String, Option<&str>)],
    all: &[PlotSeries],
) -> Markup {
    let stroke = |it: &PlotSeries| match it.stroke {
        Stroke::Line => "line",
        Stroke::Dashed => "dashed",
        Stroke::Bars => "bars",
    };
    html! {
        div.plot id=(id) data-unit=(unit) {
            small.row.legend { @for (number, it) in all.iter().enumerate() { span class={ "dot s" (number) } { (it.name) } } }
            div.canvas hx-morph-skip aria-hidden="true" {}
            details {
                summary { "Show as a table" }
                table {
                    thead { tr {
                        th scope="col" { "UTC" }
                        @for it in all { th scope="col" data-stroke=(stroke(it)) { (it.name) " (" (unit) ")" } }
                    } }
                    tbody { @for (step, (label, mark)) in steps.iter().enumerate() { tr data-mark=[mark] {
                        td { (label) }
                        @for it in all { td { @if let Some(Some(value)) = it.values.get(step) { ((value * 1e4).round() / 1e4) } } }
                    } } }
                }
            }
        }
    }
}
