//! Dates in headers, to and from seconds since 1970. Pure arithmetic on the civil calendar; reads no clock.

const DAY_S: i64 = 86_400;
const MONTHS: [&str; 12] = [
    "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
];

/// Days from 1970-01-01, after H. Hinnant, "chrono-compatible low-level date algorithms".
const fn days(year: i64, month: i64, day: i64) -> i64 {
    let year = if month <= 2 { year - 1 } else { year };
    let era = year.div_euclid(400);
    let year_of_era = year.rem_euclid(400);
    let day_of_year = (153 * ((month + 9) % 12) + 2) / 5 + day - 1;
    let day_of_era = year_of_era * 365 + year_of_era / 4 - year_of_era / 100 + day_of_year;
    era * 146_097 + day_of_era - 719_468
}

fn seconds(year: i64, month: i64, day: i64, time: &str) -> Option<i64> {
    let mut parts = time.split(':').map(|part| part.parse::<i64>().ok());
    let (hour, minute, second) = (parts.next()??, parts.next()??, parts.next()??);
    let sane = (1970..=9999).contains(&year)
        && (1..=12).contains(&month)
        && (1..=31).contains(&day)
        && (0..24).contains(&hour)
        && (0..60).contains(&minute)
        && (0..=60).contains(&second)
        && parts.next().is_none();
    sane.then(|| days(year, month, day) * DAY_S + hour * 3_600 + minute * 60 + second)
}

/// Reads `2026-12-17T09:30:00Z`, also with a fraction (cut off) or an offset.
pub(crate) fn from_rfc3339(text: &str) -> Option<i64> {
    let (date, time) = text.trim().split_once(['T', 't', ' '])?;
    let mut parts = date.splitn(3, '-').map(|part| part.parse::<i64>().ok());
    let (year, month, day) = (parts.next()??, parts.next()??, parts.next()??);
    let clock = time.get(..8)?;
    let zone = time
        .get(8..)?
        .trim_start_matches(|ch: char| ch == '.' || ch.is_ascii_digit());
    let offset_s = match zone {
        "Z" | "z" | "" => 0,
        _ => {
            let sign = if zone.starts_with('-') { -1 } else { 1 };
            let (hours, minutes) = zone.get(1..)?.split_once(':')?;
            sign * (hours.parse::<u8>().ok().map(i64::from)? * 3_600
                + minutes.parse::<u8>().ok().map(i64::from)? * 60)
        }
    };
    Some(seconds(year, month, day, clock)? - offset_s)
}

/// Reads the date of an HTTP header: `Thu, 17 Dec 2026 09:30:00 GMT`.
pub(crate) fn from_http(text: &str) -> Option<i64> {
    let mut parts = text.trim().split_once(", ")?.1.split(' ');
    let day = parts.next()?.parse().ok()?;
    let name = parts.next()?;
    let month = MONTHS.iter().position(|month| *month == name)?;
    let year = parts.next()?.parse().ok()?;
    seconds(year, i64::try_from(month).ok()? + 1, day, parts.next()?)
}

/// Writes `2026-12-17T09:30:00Z`.
pub(crate) fn to_rfc3339(unix_s: u64) -> String {
    let unix_s = i64::try_from(unix_s).unwrap_or(0);
    let (day_number, second) = (unix_s / DAY_S + 719_468, unix_s % DAY_S);
    let era = day_number / 146_097;
    let day_of_era = day_number % 146_097;
    let year_of_era =
        (day_of_era - day_of_era / 1_460 + day_of_era / 36_524 - day_of_era / 146_096) / 365;
    let day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    let shifted = (5 * day_of_year + 2) / 153;
    let day = day_of_year - (153 * shifted + 2) / 5 + 1;
    let month = if shifted < 10 {
        shifted + 3
    } else {
        shifted - 9
    };
    let year = year_of_era + era * 400 + i64::from(month <= 2);
    let (hour, minute, second) = (second / 3_600, second / 60 % 60, second % 60);
    format!("{year:04}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}Z")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn known_dates_are_read_and_written() {
        // figures from `date -u -d … +%s`
        let known = [
            ("1970-01-01T00:00:00Z", 0),
            ("2000-02-29T23:59:59Z", 951_868_799),
            ("2026-12-17T09:30:00Z", 1_797_499_800),
            ("2100-03-01T00:00:00Z", 4_107_542_400),
        ];
        for (text, unix_s) in known {
            assert_eq!(from_rfc3339(text), Some(unix_s), "{text}");
            assert_eq!(to_rfc3339(unix_s.unsigned_abs()), text);
        }
        assert_eq!(
            from_rfc3339("2026-12-17T10:30:00.25+01:00"),
            Some(1_797_499_800)
        );
        assert_eq!(
            from_http("Thu, 17 Dec 2026 09:30:00 GMT"),
            Some(1_797_499_800)
        );
    }

    #[test]
    fn nonsense_is_no_date() {
        for text in [
            "",
            "T",
            "2026-13-01T00:00:00Z",
            "2026-01-01T25:00:00Z",
            "2026-01-01Té:00:00Z",
            "9-9-9T",
        ] {
            assert_eq!(from_rfc3339(text), None, "{text}");
        }
        assert_eq!(from_http("Thu, 17 Dez 2026 09:30:00 GMT"), None);
    }
}
