//! What a free request says beside its text. A node before 0.3.0 drops all of it.

use crate::event::Content;
use serde::{Deserialize, Serialize};

const MUST_PASS_MAX: usize = 16;
/// Images of one request.
pub const IMAGES_MAX: usize = 8;
/// Bytes of all images of one request, in base64.
pub const IMAGES_BYTES_MAX: usize = 12 << 20;
/// The image formats that providers take.
pub const IMAGE_TYPES: [&str; 4] = ["image/png", "image/jpeg", "image/gif", "image/webp"];
/// The reasoning efforts, the lowest first.
pub const EFFORTS: [&str; 7] = ["none", "minimal", "low", "medium", "high", "xhigh", "max"];

/// Between the words of a request and the input that was piped to it.
pub const PIPED_INPUT: &str = "\n\nFrom standard input:\n\n";

/// The default is a plain request.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct AskOptions {
    /// The answer is a plan; no tool that needs a yes may be used.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub plan: bool,
    /// One of [`EFFORTS`], in place of the provider's setting.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub effort: Option<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub images: Vec<AttachedImage>,
    /// The session that this request is a subtask of.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub subtask_of: Option<String>,
    /// A node before 0.4.0 drops this field and those below.
    #[serde(skip_serializing_if = "TurnLimits::is_empty")]
    pub limits: TurnLimits,
    /// Shell commands that have to succeed when the turn ends.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub must_pass: Vec<String>,
    /// What only the working tree knows, for the prompt: the branch, the Elixir, the grants.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub situation: String,
    /// Earlier turns left work that has not passed, so this one ends with a check. A node before 0.5.0 drops it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_unchecked_work: bool,
    /// The caller has no working tree, and can approve nothing. A node before 0.5.0 drops it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub answers_only: bool,
}

/// Limits of one turn. Those of the node hold as well.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TurnLimits {
    pub model_calls: Option<u32>,
    pub minutes: Option<u32>,
    pub micro_usd: Option<u64>,
}

impl TurnLimits {
    /// True when it sets none.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// The media type and the base64 of a tool's output that is an image, written as a data URL.
#[must_use]
pub fn image_of(output: &str) -> Option<(&str, &str)> {
    let (media_type, data) = output.strip_prefix("data:")?.split_once(";base64,")?;
    (IMAGE_TYPES.contains(&media_type) && data.bytes().all(is_base64)).then_some((media_type, data))
}

fn is_base64(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || b"+/=".contains(&byte)
}

/// An image of a request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AttachedImage {
    /// One of [`IMAGE_TYPES`].
    pub media_type: String,
    /// Base64.
    pub data: Content,
}

impl AskOptions {
    /// False where the answer is only text.
    pub const fn may_change_files(&self) -> bool {
        !self.plan && !self.answers_only
    }

    /// What also holds for the turns that go on from this one.
    #[must_use]
    pub fn lasting(&self) -> Self {
        Self {
            plan: self.plan,
            effort: self.effort.clone(),
            limits: self.limits,
            must_pass: self.must_pass.clone(),
            ..Self::default()
        }
    }

    /// Says why no model can be asked with these.
    pub fn flaw(&self) -> Option<String> {
        if let Some(effort) = self.effort.as_deref().filter(|it| !EFFORTS.contains(it)) {
            let known = EFFORTS.join(", ");
            return Some(format!("the effort {effort:.40?} is not one of {known}"));
        }
        if self.must_pass.len() > MUST_PASS_MAX
            || self.must_pass.iter().any(|it| it.trim().is_empty())
        {
            return Some(format!(
                "a request can have at most {MUST_PASS_MAX} commands that must pass, and no empty one"
            ));
        }
        let mut bytes = 0;
        for image in &self.images {
            let data = image.data.text().unwrap_or_default();
            if !IMAGE_TYPES.contains(&&*image.media_type)
                || data.is_empty()
                || !data.bytes().all(is_base64)
            {
                return Some("an image must be PNG, JPEG, GIF or WebP, in base64".to_owned());
            }
            bytes += data.len();
        }
        (self.images.len() > IMAGES_MAX || bytes > IMAGES_BYTES_MAX).then(|| {
            let mebibytes = (IMAGES_BYTES_MAX / 4 * 3) >> 20;
            format!("a request can have at most {IMAGES_MAX} images, {mebibytes} MiB in total")
        })
    }
}

/// [`image_of`] the last line of an output, with the text before it.
#[must_use]
pub fn text_and_image(output: &str) -> Option<(&str, (&str, &str))> {
    let (text, last) = output.rsplit_once('\n').unwrap_or(("", output));
    Some((text, image_of(last)?))
}

#[cfg(test)]
mod tests {
    use crate::Task;
    use serde_json::json;

    #[test]
    fn a_plain_request_is_written_as_released_versions_do() {
        let plain = json!({"task": "ask", "text": "a"});
        assert_eq!(json!(Task::ask("a")), plain);
        assert_eq!(
            serde_json::from_value::<Task>(plain).unwrap(),
            Task::ask("a")
        );
    }

    #[test]
    fn options_that_no_provider_takes_are_named() {
        let image = |kind, data| json!({"images": [{"media_type": kind, "data": data}]});
        let blob = json!({"blob": {"hash": "00", "size_bytes": 1}});
        for (options, is_sound) in [
            (json!({"effort": "high", "plan": true}), true),
            (json!({"effort": "hard"}), false),
            (image("image/png", json!({"inline": "iVBOR="})), true),
            (image("image/svg+xml", json!({"inline": "iVBOR="})), false),
            (image("image/png", json!({"inline": "a\"b"})), false),
            (image("image/png", blob), false),
        ] {
            let read: super::AskOptions = serde_json::from_value(options.clone()).unwrap();
            assert_eq!(read.flaw().is_none(), is_sound, "{options}");
        }
    }
}
