//! Dates in headers, to and from seconds since 1970. Reads no clock.

use jiff::Timestamp;
use jiff::fmt::rfc2822::DateTimeParser;

/// Reads `2026-12-17T09:30:00Z`, also with a fraction (cut off), another offset or none.
pub(crate) fn from_rfc3339(text: &str) -> Option<i64> {
    let text = text.trim();
    let moment: Timestamp = text.parse().or_else(|_| format!("{text}Z").parse()).ok()?;
    // Go writes the year 1 for "no time"
    Some(moment.as_second()).filter(|unix_s| *unix_s >= 0)
}

/// Reads the date of an HTTP header: `Thu, 17 Dec 2026 09:30:00 GMT`.
pub(crate) fn from_http(text: &str) -> Option<i64> {
    let parser = DateTimeParser::new().relaxed_weekday(true);
    Some(parser.parse_timestamp(text.trim()).ok()?.as_second())
}

/// Writes `2026-12-17T09:30:00Z`.
pub(crate) fn to_rfc3339(unix_s: u64) -> String {
    let moment = i64::try_from(unix_s)
        .ok()
        .and_then(|it| Timestamp::from_second(it).ok());
    moment.unwrap_or(Timestamp::UNIX_EPOCH).to_string()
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
