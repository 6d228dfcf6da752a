//! What plots are made of: a sheet with a legend, and panels of bars.

use anyhow::{Context as _, anyhow};
use plotters::coord::Shift;
use plotters::prelude::*;
use plotters::style::register_font;
use plotters::style::text_anchor::{HPos, Pos, VPos};
use std::path::Path;

/// Where Debian's `fonts-dejavu-core` puts it.
const FONT: &str = "/usr/share/fonts/truetype/dejavu/DejaVuSans.ttf";
const SIZE: (u32, u32) = (1_680, 560);
pub(crate) const INK: RGBColor = RGBColor(40, 44, 52);
/// Air above the highest figure, for its number.
pub(crate) const HEADROOM: f64 = 1.12;
/// In the order of the legend; the first is Aiex's.
pub(crate) const COLOURS: [RGBColor; 3] = [
    RGBColor(110, 64, 201),
    RGBColor(66, 142, 203),
    RGBColor(120, 178, 90),
];

pub(crate) type Area<'a> = DrawingArea<BitMapBackend<'a>, Shift>;

pub(crate) type Chart<'a, 'b> = ChartContext<
    'a,
    BitMapBackend<'b>,
    Cartesian2d<plotters::coord::types::RangedCoordf64, plotters::coord::types::RangedCoordf64>,
>;

/// Draws a PNG file: what is compared, a note, and panels side by side.
pub(crate) fn sheet<const NAMES: usize, const PANELS: usize>(
    file: &Path,
    names: [String; NAMES],
    note: &str,
    draw: impl FnOnce([&Area<'_>; PANELS]) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    load_font()?;
    let area = BitMapBackend::new(file, SIZE).into_drawing_area();
    area.fill(&WHITE)?;
    let inner = area.margin(8, 8, 12, 12);
    let (legend, panels) = inner.split_vertically(34);
    draw_legend(&legend, &names, note)?;
    let panels = panels.split_evenly((1, PANELS));
    draw(std::array::from_fn(|at| &panels[at]))?;
    area.present()
        .with_context(|| format!("write {}", file.display()))
}

pub(crate) fn load_font() -> anyhow::Result<()> {
    let bytes = std::fs::read(FONT)
        .with_context(|| format!("no font at {FONT}: install fonts-dejavu-core"))?;
    // the library wants it for good; there are few plots in a run
    register_font("sans-serif", FontStyle::Normal, bytes.leak())
        .map_err(|_| anyhow!("{FONT} is no font"))
}

pub(crate) fn text(size: u32) -> TextStyle<'static> {
    ("sans-serif", size).into_font().color(&INK)
}

fn draw_legend(area: &Area<'_>, names: &[String], note: &str) -> anyhow::Result<()> {
    const STEP: i32 = 110;
    for ((left, name), colour) in (0..).step_by(STEP as usize).zip(names).zip(COLOURS) {
        let square = [(left + 12, 8), (left + 28, 24)];
        area.draw(&Rectangle::new(square, colour.filled()))?;
        area.draw(&Text::new(name.as_str(), (left + 36, 8), text(17)))?;
    }
    area.draw(&Text::new(note, (4 * STEP, 9), text(15)))?;
    Ok(())
}

/// A named group of bars for each column, with a bar for each of the legend's names that has a figure there.
pub(crate) fn bars<const NAMES: usize, const COLUMNS: usize>(
    area: &Area<'_>,
    title: &str,
    columns: [(String, [Option<f64>; NAMES]); COLUMNS],
) -> anyhow::Result<()> {
    let width = 0.81 / NAMES as f64;
    let mut bars = Vec::new();
    for (group, (_, figures)) in columns.iter().enumerate() {
        for ((at, figure), colour) in figures.iter().enumerate().zip(COLOURS) {
            let left = group as f64 + 0.1 + at as f64 * width;
            bars.extend(figure.map(|value| (left, value, colour)));
        }
    }
    let highest = bars.iter().map(|(_, value, _)| *value).fold(1.0, f64::max);
    let mut chart = ChartBuilder::on(area)
        .caption(title, text(19))
        .margin(8)
        .x_label_area_size(30)
        .y_label_area_size(64)
        .build_cartesian_2d(0.0..COLUMNS as f64, 0.0..highest * HEADROOM)?;
    chart
        .configure_mesh()
        .disable_x_mesh()
        .disable_x_axis()
        .light_line_style(TRANSPARENT)
        .bold_line_style(INK.mix(0.12))
        .y_label_style(text(14))
        .y_label_formatter(&|value| format!("{value:.0}"))
        .draw()?;
    let centred = text(14).pos(Pos::new(HPos::Center, VPos::Bottom));
    chart.draw_series(bars.iter().map(|(left, value, colour)| {
        Rectangle::new(
            [(*left, 0.0), (left + width * 0.92, *value)],
            colour.filled(),
        )
    }))?;
    chart.draw_series(bars.iter().map(|(left, value, _)| {
        Text::new(short(*value), (left + width / 2.0, *value), centred.clone())
    }))?;
    name_columns(&chart, columns.map(|(name, _)| name))
}

/// Writes a name below each column of width 1.
pub(crate) fn name_columns<const COUNT: usize>(
    chart: &Chart<'_, '_>,
    names: [String; COUNT],
) -> anyhow::Result<()> {
    let area = chart.plotting_area();
    for (column, name) in names.into_iter().enumerate() {
        let (x, y) = area.map_coordinate(&(column as f64 + 0.5, 0.0));
        let below = text(15).pos(Pos::new(HPos::Center, VPos::Top));
        let (left, top) = area.get_base_pixel();
        // the names stand outside of the plotting area, so they are drawn on what holds it
        area.strip_coord_spec()
            .draw(&Text::new(name, (x - left, y - top + 10), below))?;
    }
    Ok(())
}

/// A figure that fits above a bar.
fn short(value: f64) -> String {
    match value {
        small if small < 10.0 => format!("{small:.1}"),
        small if small < 1_000.0 => format!("{small:.0}"),
        large => format!("{:.1}k", large / 1e3),
    }
}
