//! What takes the place of an optional field that a model refuses.

use super::optional_fields::{OPTIONAL, Substitute};
use crate::dialect::Dialect;
use crate::error::Error;
use crate::json_edit::{put_at, value_at};
use crate::raw_json::Fields;
use crate::refusal::Refusal;
use crate::request::{Effort, Thinking};

/// Words about a value that no model takes, or about what stands beside it: the client's to mend, and not the model's nature.
const NOT_THE_FIELD: [&str; 9] = [
    "less than",
    "greater than",
    "between",
    "should be",
    "must be",
    "cannot both",
    " when ",
    "valid number",
    "Expected a value",
];

/// An answer's limit that leaves most of a window to the conversation.
const OUTPUT_TOKENS_MODEST: u64 = 32_000;

/// What one model gets in the place of a field.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Amendment {
    path: &'static [&'static str],
    change: FieldChange,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum FieldChange {
    Leave,
    /// Another value for this one; none leaves it out.
    Instead(String, Option<String>),
    AtMost(u64),
    /// This value beside tools, whatever the client asks for.
    BesideTools(&'static str),
    /// The value under another name.
    Renamed(&'static str),
    ChooseFreely,
    /// No thinking of this type.
    Think(String),
}

impl Amendment {
    /// What a refusal of `body` asks for, if it names an optional field of it.
    pub(super) fn of(provider: Dialect, refusal: &Refusal, body: &str) -> Option<Self> {
        let message = refusal.message.as_str();
        if provider == Dialect::OpenaiChat && message.contains("set reasoning_effort to 'none'") {
            let change = FieldChange::BesideTools(r#""none""#);
            return Some(Self {
                path: &["reasoning_effort"],
                change,
            });
        }
        let named = |path: &[&str], names: &[&str]| {
            let is_param = refusal.field.as_deref() == Some(&*path.join("."));
            let places = names.iter().filter_map(|name| message.find(name));
            match is_param {
                true => Some(0),
                false => places.min(),
            }
        };
        let fields = OPTIONAL.iter().filter(|(home, ..)| *home == provider);
        let present = fields.filter_map(|(_, path, names, kind)| {
            Some((named(path, names)?, *path, *kind, value_at(body, path)?))
        });
        let (_, path, kind, value) = present.min_by_key(|(place, ..)| *place)?;
        let change = match kind {
            Substitute::Hint if NOT_THE_FIELD.iter().any(|words| message.contains(words)) => {
                return None;
            }
            Substitute::Hint => FieldChange::Leave,
            Substitute::Effort => FieldChange::Instead(value.to_owned(), nearest(value, message)),
            Substitute::Limit => limit(path, value, message)?,
            // anything else is wrong with the choice, not with the model
            Substitute::ToolChoice if !message.contains("not support") => return None,
            Substitute::ToolChoice => FieldChange::ChooseFreely,
            Substitute::Thinking => FieldChange::Think(value_at(value, &["type"])?.to_owned()),
            Substitute::Budget => FieldChange::Instead(value.to_owned(), least_budget(value)),
        };
        Some(Self { path, change })
    }

    /// The body as it is asked for; none when it is so already.
    pub(super) fn apply(&self, body: &str) -> Result<Option<String>, Error> {
        let value = value_at(body, self.path);
        if let FieldChange::BesideTools(only) = self.change {
            let others = value_at(body, &["tools"]).is_some() && value != Some(only);
            return match others {
                true => put_at(body, self.path, Some(only)).map(Some),
                false => Ok(None),
            };
        }
        let Some(value) = value else {
            return Ok(None);
        };
        match &self.change {
            FieldChange::Leave => put_at(body, self.path, None).map(Some),
            FieldChange::Instead(refused, new) if value == refused => {
                put_at(body, self.path, new.as_deref()).map(Some)
            }
            FieldChange::AtMost(most) if value.parse().is_ok_and(|figure: u64| figure > *most) => {
                put_at(body, self.path, Some(&most.to_string())).map(Some)
            }
            FieldChange::Renamed(name) => {
                let renamed = put_at(body, &[name], Some(value))?;
                put_at(&renamed, self.path, None).map(Some)
            }
            FieldChange::ChooseFreely => choose_freely(body, value),
            FieldChange::Think(refused) if value_at(value, &["type"]) == Some(refused) => {
                think(body, value).map(Some)
            }
            _ => Ok(None),
        }
    }
}

/// A name for a limit that only newer or only older servers know, or the limit itself.
fn limit(path: &'static [&'static str], value: &str, message: &str) -> Option<FieldChange> {
    let other = match path {
        ["max_tokens"] => "max_completion_tokens",
        _ => "max_tokens",
    };
    let is_chat_name = matches!(path, ["max_tokens" | "max_completion_tokens"]);
    let unknown = [
        "nsupported parameter",
        "nrecognized",
        "Extra inputs",
        "nknown",
    ];
    if is_chat_name && unknown.iter().any(|words| message.contains(words)) {
        return Some(FieldChange::Renamed(other));
    }
    let asked: u64 = value.parse().ok()?;
    // what is left of the window is another figure with every request
    if ["context limit", "context length"]
        .iter()
        .any(|words| message.contains(words))
    {
        return (asked > OUTPUT_TOKENS_MODEST).then_some(FieldChange::AtMost(OUTPUT_TOKENS_MODEST));
    }
    let figures = message.split(|ch: char| !ch.is_ascii_digit() && ch != ',');
    let figures = figures.filter_map(|figure| figure.replace(',', "").parse::<u64>().ok());
    // a smaller one is a year in a model's name
    let accepted = figures.filter(|figure| (4_096..asked).contains(figure));
    accepted.max().map(FieldChange::AtMost)
}

/// The accepted effort that is nearest to a refused one, rather more than less; none where none is known.
fn nearest(refused: &str, message: &str) -> Option<String> {
    let word = refused.trim_matches('"');
    let asked = Effort::from_name(word)?;
    let listed = message.split_once("upported values are");
    let listed = listed.map_or("", |(_, words)| words);
    let words = listed.split(|ch: char| !ch.is_ascii_alphabetic());
    let accepted = words
        .filter_map(Effort::from_name)
        .filter(|it| *it != asked);
    let distance = |effort: &Effort| (*effort as i8).abs_diff(asked as i8);
    let chosen = accepted.max_by_key(|effort| (u8::MAX - distance(effort), *effort));
    let chosen = chosen.or(match asked {
        Effort::None | Effort::Minimal => Some(Effort::Low),
        Effort::Max => Some(Effort::Xhigh),
        Effort::Xhigh => Some(Effort::High),
        _ => None,
    })?;
    let name = match word.starts_with(|ch: char| ch.is_ascii_uppercase()) {
        true => chosen.name().to_uppercase(),
        false => chosen.name().to_owned(),
    };
    // a level that the model does not have at all is no reason for another one
    Some(format!("\"{name}\"")).filter(|_| !message.contains("level is not supported"))
}

/// Gemini's smallest budget of models that always think, in the place of none at all.
fn least_budget(refused: &str) -> Option<String> {
    (refused == "0").then(|| "128".to_owned())
}

fn choose_freely(body: &str, choice: &str) -> Result<Option<String>, Error> {
    if matches!(choice, r#""auto""# | r#""none""#) {
        return Ok(None);
    }
    // Anthropic's choice is an object in any case, and says more than what is chosen
    match value_at(choice, &["type"]) {
        Some(r#""any""# | r#""tool""#) => {
            let free = put_at(choice, &["type"], Some(r#""auto""#))?;
            let free = put_at(&free, &["name"], None)?;
            put_at(body, &["tool_choice"], Some(&free)).map(Some)
        }
        Some(r#""auto""# | r#""none""#) => Ok(None),
        _ => put_at(body, &["tool_choice"], Some(r#""auto""#)).map(Some),
    }
}

/// A budget becomes an effort, and no thinking the least of it. What the client says of the effort itself stays.
fn think(body: &str, asked: &str) -> Result<String, Error> {
    let mut fields = Fields::read(asked, "thinking")?;
    let (thinking, effort) = match value_at(asked, &["type"]) {
        Some(r#""enabled""#) => {
            let tokens = fields.count("budget_tokens")?;
            let effort = tokens.and_then(|tokens| Thinking::Tokens(tokens).effort());
            let adaptive = put_at(asked, &["type"], Some(r#""adaptive""#))?;
            let mut adaptive = put_at(&adaptive, &["budget_tokens"], None)?;
            // thinking with a budget was shown, this is not unless asked for
            if value_at(&adaptive, &["display"]).is_none() {
                adaptive = put_at(&adaptive, &["display"], Some(r#""summarized""#))?;
            }
            (Some(adaptive), effort)
        }
        Some(r#""disabled""#) => (None, Some(Effort::Low)),
        _ => (None, None),
    };
    let body = put_at(body, &["thinking"], thinking.as_deref())?;
    let told = value_at(&body, &["output_config", "effort"]).is_some();
    match effort.filter(|_| !told) {
        Some(effort) => {
            let effort = format!("\"{}\"", effort.name());
            put_at(&body, &["output_config", "effort"], Some(&effort))
        }
        None => Ok(body),
    }
}
