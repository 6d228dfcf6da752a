//! Days and hours of a rule, at a fixed offset from UTC: every node must decide alike, whatever time zones it knows.

use serde::Deserialize;

const DAY_MINUTES: i64 = 24 * 60;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Weekday {
    Mon,
    Tue,
    Wed,
    Thu,
    Fri,
    Sat,
    Sun,
}

/// Minutes of the day, from and before; may pass midnight.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Hours(i64, i64);

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct UtcOffset(i64);

pub(crate) fn is_within(
    days: &[Weekday],
    hours: Option<Hours>,
    offset: UtcOffset,
    at_unix_ms: i64,
) -> bool {
    let minutes = at_unix_ms.div_euclid(60_000) + offset.0;
    let today = (minutes.div_euclid(DAY_MINUTES) + Weekday::Thu as i64).rem_euclid(7);
    let minute = minutes.rem_euclid(DAY_MINUTES);
    (days.is_empty() || days.iter().any(|day| *day as i64 == today))
        && hours.is_none_or(|Hours(from, before)| match from < before {
            true => (from..before).contains(&minute),
            false => !(before..from).contains(&minute),
        })
}

/// True after midnight, in hours that began on one of the days.
pub(crate) fn is_morning_after(
    days: &[Weekday],
    hours: Option<Hours>,
    offset: UtcOffset,
    at_unix_ms: i64,
) -> bool {
    hours.is_some_and(|Hours(from, before)| {
        (1..=from).contains(&before)
            && is_within(
                days,
                Some(Hours(0, before)),
                offset,
                at_unix_ms - DAY_MINUTES * 60_000,
            )
    })
}

impl TryFrom<String> for Hours {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let read = |(from, before)| Some(Self(minutes(from)?, minutes(before)?));
        text.split_once('-')
            .and_then(read)
            .ok_or("hours look like \"18:00-08:00\"")
    }
}

impl TryFrom<String> for UtcOffset {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let west = text
            .strip_prefix('-')
            .and_then(minutes)
            .map(|minutes| -minutes);
        west.or_else(|| minutes(text.strip_prefix('+')?))
            .map(Self)
            .ok_or("an offset looks like \"+01:00\"")
    }
}

fn minutes(text: &str) -> Option<i64> {
    let (hour, minute) = text.trim().split_once(':')?;
    let (hour, minute): (u8, u8) = (hour.parse().ok()?, minute.parse().ok()?);
    Some(i64::from(hour) * 60 + i64::from(minute)).filter(|all| minute < 60 && *all <= DAY_MINUTES)
}
