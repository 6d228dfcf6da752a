//! Numbers, money and times as people read them. Every time is UTC, as the days of budgets are.

use jiff::civil::{Date, DateTime};
use jiff::{Timestamp, tz::TimeZone};

pub(crate) fn now_ms() -> i64 {
    Timestamp::now().as_millisecond()
}

pub(crate) fn utc(unix_ms: i64) -> DateTime {
    TimeZone::UTC.to_datetime(Timestamp::from_millisecond(unix_ms).unwrap_or_default())
}

pub(crate) fn today() -> Date {
    utc(now_ms()).date()
}

pub(crate) fn days_from(date: Date, days: i16) -> Date {
    date.saturating_add(jiff::Span::new().days(days))
}

/// With as much of the date as differs from today's.
pub(crate) fn time(unix_ms: i64) -> String {
    let at = utc(unix_ms);
    let pattern = if at.date() == today() {
        "%H:%M"
    } else if at.year() == today().year() {
        "%-d %b %H:%M"
    } else {
        "%-d %b %Y %H:%M"
    };
    at.strftime(pattern).to_string()
}

pub(crate) fn number(value: u64) -> String {
    match value {
        0..1000 => value.to_string(),
        _ => format!("{},{:03}", number(value / 1000), value % 1000),
    }
}

/// In cents, but what costs something is never `$0.00`.
pub(crate) fn dollars(micro: u64) -> String {
    if (1..9_900).contains(&micro) {
        return format!("$0.{:04}", ((micro + 50) / 100).max(1));
    }
    let cents = micro.saturating_add(5_000) / 10_000;
    format!("${}.{:02}", number(cents / 100), cents % 100)
}

pub(crate) fn percent(part: u64, whole: u64) -> String {
    if whole == 0 {
        return "–".to_owned();
    }
    format!("{:.0} %", part as f64 * 100.0 / whole as f64)
}

pub(crate) fn counted(count: usize, noun: &str) -> String {
    format!(
        "{} {noun}{}",
        number(count as u64),
        if count == 1 { "" } else { "s" }
    )
}

pub(crate) fn sentence(text: &str) -> String {
    let mut letters = text.chars();
    letters
        .next()
        .into_iter()
        .flat_map(char::to_uppercase)
        .chain(letters)
        .collect()
}

/// `user:ana` is "ana", `role:lead` is "any lead".
pub(crate) fn person(subject: &str) -> String {
    let role = subject
        .strip_prefix("role:")
        .map(|role| format!("any {role}"));
    aiex_display::one_line(
        role.as_deref()
            .or(subject.strip_prefix("user:"))
            .unwrap_or(subject),
    )
}

#[cfg(test)]
mod tests {
    #[test]
    fn money_is_rounded_but_never_to_nothing() {
        assert_eq!(
            [0, 1, 9_950, 1_640_595_000].map(super::dollars),
            ["$0.00", "$0.0001", "$0.01", "$1,640.60"]
        );
    }
}
