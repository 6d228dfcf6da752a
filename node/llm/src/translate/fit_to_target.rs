//! Makes a session's request fit the model that gets it. What a provider refuses would fail every later question, too.

use crate::request::ModelRequest;
use aiex_dialect::{Block, Dialect, Extra, Json, Request, Source, Thinking};
use aiex_session::ModelDescription;
use serde_json::Value;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

/// Above this, Claude takes only smaller images.
const IMAGES_MAX: usize = 20;
/// In base64. Gemini takes 20 MB for the whole request.
const IMAGES_BYTES_MAX: usize = 14 << 20;
const COMBINATORS: [&str; 3] = ["allOf", "anyOf", "oneOf"];

pub(crate) fn fit(
    request: &mut Request,
    dialect: Dialect,
    model: ModelDescription,
    asked: &ModelRequest,
) {
    fit_images(request, model.images != Some(false));
    // what some models say between their calls comes as thinking
    if model.thinks == Some(true) && request.thinking.is_none() && dialect != Dialect::OpenaiChat {
        request.thinking = (dialect != Dialect::Gemini).then_some(Thinking::Auto);
        request.thinking_shown = Some(true);
    }
    if dialect == Dialect::OpenaiResponses {
        let mut hasher = DefaultHasher::new();
        (&asked.payer.user, &asked.payer.project).hash(&mut hasher);
        let key = Json::parse(&format!("\"aiex-{:x}\"", hasher.finish()));
        request.extra.extend(key.map(|value| Extra {
            dialect,
            name: "prompt_cache_key".to_owned(),
            value,
        }));
    }
}

/// The newest stay.
fn fit_images(request: &mut Request, takes_images: bool) {
    let (mut count, mut bytes) = (0, 0);
    for block in request
        .messages
        .iter_mut()
        .flat_map(|it| &mut it.content)
        .rev()
    {
        let Block::Image {
            source: Source::Base64 { data, .. },
            ..
        } = block
        else {
            continue;
        };
        (count, bytes) = (count + 1, bytes + data.len());
        if !takes_images {
            *block = Block::text("[An image is left out: this model takes none. Say so.]");
        } else if count > IMAGES_MAX || bytes > IMAGES_BYTES_MAX {
            *block = Block::text("[An older image is left out.]");
        }
    }
}

/// Providers refuse alternatives at the top of a tool's schema. Their properties are joined, and they become text.
pub(super) fn flat_schema(schema: &Value) -> String {
    let Some(mut flat) = schema
        .as_object()
        .filter(|it| COMBINATORS.iter().any(|name| it.contains_key(*name)))
        .cloned()
    else {
        return schema.to_string();
    };
    let mut properties = schema["properties"]
        .as_object()
        .cloned()
        .unwrap_or_default();
    let mut description = schema["description"]
        .as_str()
        .unwrap_or_default()
        .to_owned();
    for name in COMBINATORS {
        let Some(branches) = flat.remove(name) else {
            continue;
        };
        description += &format!(" The arguments must match {name}: {branches}");
        for (key, property) in branches
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(|it| it["properties"].as_object())
            .flatten()
        {
            let known = properties.entry(key).or_insert_with(|| property.clone());
            if known != property && schema["properties"].get(key).is_none() {
                *known = serde_json::json!({"anyOf": [known, property]});
            }
        }
    }
    flat.insert("type".to_owned(), "object".into());
    flat.insert("properties".to_owned(), properties.into());
    flat.insert("description".to_owned(), description.trim().into());
    Value::Object(flat).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn alternatives_keep_their_properties() {
        let kind = |it| json!({"properties": {"kind": {"const": it}}});
        let flat: Value =
            serde_json::from_str(&flat_schema(&json!({"oneOf": [kind(1), kind(2)]}))).unwrap();
        assert_eq!(
            flat["properties"]["kind"],
            json!({"anyOf": [{"const": 1}, {"const": 2}]})
        );
        assert!(flat.get("oneOf").is_none());
    }

    #[test]
    fn the_oldest_images_become_notes() {
        let image = Block::Image {
            source: Source::Base64 {
                media_type: "image/png".into(),
                data: "AA".into(),
            },
            detail: None,
        };
        let message = aiex_dialect::Message {
            role: aiex_dialect::Role::User,
            content: vec![image.clone(); 22],
        };
        let mut request = Request {
            messages: vec![message],
            ..Request::default()
        };
        fit_images(&mut request, true);
        assert_eq!(
            request.messages[0]
                .content
                .iter()
                .position(|it| *it == image),
            Some(2)
        );
    }
}
