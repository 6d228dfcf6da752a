//! What in a request makes it cost more than its size and its output limit suggest.
//!
//! Knows no prices and refuses nothing. Of a field that is given twice, both values count.

mod field_classes;

use crate::dialect::Dialect;
use crate::json_edit::value_at;
use crate::no_op_field_values::asks_nothing;
use crate::raw_json::{Fields, elements};
use crate::request_peek::{InputSize, whole_number};
use crate::tier::{Tier, is_regional};
use field_classes::FieldClass;
use memchr::memmem;

/// Searches that are expected of a request that sets no limit for them.
const USUAL_SEARCHES: u64 = 10;

/// The priced fields of one request. The default is a request without any.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct CostFactors {
    /// Answers beyond the first; the output limit applies to each.
    pub more_answers: u64,
    pub tier: Tier,
    /// Asks for [`Tier::Regional`].
    pub is_regional: bool,
    /// Asks to keep a prompt cached for an hour or longer.
    pub has_long_cache: bool,
    /// The provider may summarize the conversation first.
    pub may_compact: bool,
    /// The model also reads what the provider stores or fetches.
    pub has_remote_input: bool,
    /// May be billed as output on top of each answer.
    pub predicted_tokens: u64,
    /// Web searches that are billed although the answer does not report them.
    pub searches_min: u64,
    /// Web searches to reserve for.
    pub searches_max: u64,
    /// Has a field whose effect on the bill is unknown.
    pub is_uncertain: bool,
    /// A field whose cost no price can express.
    pub unpriced_field: Option<String>,
}

/// Returns true if the effect of a request's field on the price is known.
#[must_use]
pub fn is_classed_field(name: &str) -> bool {
    field_classes::of_field(name).is_some()
}

impl CostFactors {
    /// Reads `fields`, which are those of `body`.
    pub(crate) fn of(dialect: Dialect, fields: &Fields<'_>, body: &[u8]) -> Self {
        let is_short = |ttl: &[u8]| ttl.starts_with(b"5m\"") || ttl.starts_with(b"30m\"");
        let is_reference = |name: &[u8]| matches!(name, b"_id" | b"_url" | b"_uri" | b"Uri");
        let is_long = |(name, ttl): (&[u8], &[u8])| name.is_empty() && !is_short(ttl);
        let mut factors = Self {
            has_long_cache: text_fields(body, b"\"ttl").any(is_long),
            has_remote_input: text_fields(body, b"\"file").any(|(name, _)| is_reference(name)),
            ..Self::default()
        };
        for (name, json) in fields.all() {
            if field_classes::of_field(name) == Some(FieldClass::Settings)
                && let Ok(settings) = Fields::read(json, "")
            {
                settings
                    .camel()
                    .all()
                    .for_each(|(name, json)| factors.add_field(dialect, name, json));
            } else {
                factors.add_field(dialect, name, json);
            }
        }
        if factors.searches_max > 0 && dialect == Dialect::OpenaiResponses {
            let most = fields.peek("max_tool_calls").and_then(whole_number);
            factors.searches_max = most.unwrap_or(factors.searches_max);
        }
        factors
    }

    /// Returns what is left for a provider of another dialect: translation drops or refuses the rest.
    #[must_use]
    pub fn translated(&self) -> Self {
        Self {
            has_long_cache: self.has_long_cache,
            has_remote_input: self.has_remote_input,
            ..Self::default()
        }
    }

    /// Returns how many answers are billed.
    #[must_use]
    pub const fn answers(&self) -> u64 {
        self.more_answers.saturating_add(1)
    }

    fn add_field(&mut self, dialect: Dialect, name: &str, json: &str) {
        let class = field_classes::of_field(name).unwrap_or(FieldClass::Uncertain);
        if class != FieldClass::Plain && !asks_nothing(name, json) {
            self.add(dialect, class, name, json);
        }
    }

    fn add(&mut self, dialect: Dialect, class: FieldClass, name: &str, json: &str) {
        match class {
            FieldClass::Plain | FieldClass::Settings => {}
            FieldClass::Answers => match whole_number(json) {
                Some(answers) => {
                    self.more_answers = self.more_answers.max(answers.saturating_sub(1));
                }
                None => self.set_unpriced(name),
            },
            FieldClass::ServiceTier => self.tier = self.tier.max(Tier::of_service(json)),
            FieldClass::Speed => self.tier = self.tier.max(Tier::of_speed(json)),
            FieldClass::Geography => self.is_regional |= is_regional(json),
            FieldClass::Prediction => {
                self.predicted_tokens += InputSize::of(json.as_bytes()).tokens();
            }
            FieldClass::ContextManagement => self.may_compact |= json.contains("\"compact"),
            FieldClass::RemoteInput => self.has_remote_input = true,
            FieldClass::Modalities => {
                let is_text = |kind: &&str| kind.eq_ignore_ascii_case("\"text\"");
                if !elements(json, "").is_ok_and(|kinds| kinds.iter().all(is_text)) {
                    self.set_unpriced(name);
                }
            }
            FieldClass::Reasoning => {
                if value_at(json, &["mode"]).is_some_and(|mode| mode != "\"standard\"") {
                    self.set_unpriced("reasoning.mode");
                }
            }
            // Gemini takes one tool without a list around it
            FieldClass::Tools => {
                for tool in elements(json, "").unwrap_or_else(|_| vec![json]) {
                    self.add_tool(dialect, tool);
                }
            }
            FieldClass::Search => {
                let most = value_at(json, &["max_uses"]).and_then(whole_number);
                self.searches_max = self
                    .searches_max
                    .saturating_add(most.unwrap_or(USUAL_SEARCHES));
                self.has_remote_input = true;
            }
            FieldClass::SearchOptions => {
                self.searches_min = 1;
                self.searches_max = self.searches_max.max(1);
            }
            FieldClass::Uncertain => self.is_uncertain = true,
            FieldClass::Unpriced => self.set_unpriced(name),
        }
    }

    fn add_tool(&mut self, dialect: Dialect, json: &str) {
        let Ok(mut tool) = Fields::read(json, "") else {
            return self.set_unpriced("tools");
        };
        if dialect == Dialect::Gemini {
            tool = tool.camel();
        }
        for (name, value) in tool.all().filter(|(_, value)| *value != "null") {
            let kind = match (dialect, name) {
                (Dialect::Gemini, _) => name,
                (_, "type") => value.trim_matches('"'),
                _ => continue,
            };
            let is_local_shell = kind == "shell"
                && value_at(json, &["environment", "type"])
                    .is_none_or(|place| place == "\"local\"");
            let class = field_classes::of_tool(kind);
            if class != FieldClass::Plain && !is_local_shell {
                self.add(dialect, class, &format!("tools.{kind:.64}"), json);
            }
        }
    }

    fn set_unpriced(&mut self, field: &str) {
        self.unpriced_field.get_or_insert_with(|| field.to_owned());
    }
}

/// Finds, at any depth, the string fields whose name begins with `start`, opening quote included. Returns the rest of each
/// name, and the body from the value's first character on. JSON inside a string has a backslash at the end of its names.
fn text_fields<'a>(body: &'a [u8], start: &'a [u8]) -> impl Iterator<Item = (&'a [u8], &'a [u8])> {
    memmem::find_iter(body, start).filter_map(move |at| {
        let rest = &body[at + start.len()..];
        let (name, rest) = rest.split_at(memchr::memchr(b'"', rest)?);
        let value = rest[1..].trim_ascii_start().strip_prefix(b":")?;
        Some((name, value.trim_ascii_start().strip_prefix(b"\"")?))
    })
}
