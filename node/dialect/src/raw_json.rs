//! JSON kept as the text it came in, and objects read field by field.
//!
//! No tree is built: schemas, arguments and unknown fields keep their bytes and the order of their keys.

use crate::dialect::Dialect;
use crate::droppable_fields::is_hint;
use crate::error::Error;
use crate::no_op_field_values::asks_nothing;
use serde::de::{DeserializeSeed, Deserializer, MapAccess, Visitor};
use serde_json::value::RawValue;
use std::borrow::Cow;
use std::fmt;

/// Most fields of one object that is read field by field.
const FIELDS_MAX: usize = 1_024;
/// Most elements of one list that is read element by element.
const ELEMENTS_MAX: usize = 100_000;

/// A JSON value as text.
#[derive(Clone)]
pub struct Json(Box<RawValue>);

impl Json {
    /// Takes a text that is one JSON value.
    ///
    /// # Errors
    /// [`Error::Invalid`] when it is not.
    pub fn parse(text: &str) -> Result<Self, Error> {
        RawValue::from_string(text.trim().to_owned())
            .map(Self)
            .map_err(|_| Error::invalid("", "not JSON"))
    }

    /// The text, byte for byte.
    #[must_use]
    pub fn as_str(&self) -> &str {
        self.0.get()
    }
}

impl From<&RawValue> for Json {
    fn from(raw: &RawValue) -> Self {
        Self(raw.to_owned())
    }
}

impl PartialEq for Json {
    fn eq(&self, other: &Self) -> bool {
        self.as_str() == other.as_str()
    }
}

impl Eq for Json {}

impl fmt::Debug for Json {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.as_str())
    }
}

/// The fields of one object, in their order, taken one by one. What nobody took is seen at the end.
#[derive(Debug)]
pub(crate) struct Fields<'a>(Vec<(Cow<'a, str>, &'a RawValue)>);

impl<'a> Fields<'a> {
    /// Reads an object; `field` names it in errors.
    pub(crate) fn read(text: &'a str, field: &str) -> Result<Self, Error> {
        let mut deserializer = serde_json::Deserializer::from_str(text);
        let fields = deserializer
            .deserialize_map(FieldsVisitor)
            .map_err(|_| Error::invalid(field, "not a JSON object"))?;
        deserializer
            .end()
            .map_err(|_| Error::invalid(field, "more than one JSON value"))?;
        let fields = fields.ok_or_else(|| Error::too_large(field, FIELDS_MAX, "fields"))?;
        Ok(Self(fields))
    }

    pub(crate) fn from_body(body: &'a [u8]) -> Result<Self, Error> {
        let text = std::str::from_utf8(body).map_err(|_| Error::invalid("body", "not UTF-8"))?;
        Self::read(text.strip_prefix('\u{feff}').unwrap_or(text), "body")
    }

    /// Renames `system_instruction` to `systemInstruction`, as some servers read both.
    pub(crate) fn camel(mut self) -> Self {
        for (key, _) in &mut self.0 {
            if key.contains('_') {
                *key = Cow::Owned(camel(key));
            }
        }
        self
    }

    /// Takes a field; `null` counts as absent.
    pub(crate) fn take(&mut self, name: &str) -> Option<&'a str> {
        let at = self.0.iter().position(|(key, _)| key == name)?;
        let (_, raw) = self.0.remove(at);
        Some(raw.get()).filter(|text| *text != "null")
    }

    /// Looks at a field and leaves it.
    pub(crate) fn peek(&self, name: &str) -> Option<&'a str> {
        let field = self.0.iter().find(|(key, _)| key == name);
        field.map(|(_, raw)| raw.get())
    }

    /// Takes a field that may not be given twice; `null` is a value here.
    pub(crate) fn once_raw(&mut self, name: &str) -> Result<Option<&'a str>, Error> {
        let Some(at) = self.0.iter().position(|(key, _)| key == name) else {
            return Ok(None);
        };
        let (_, raw) = self.0.remove(at);
        if self.0.iter().any(|(key, _)| key == name) {
            return Err(Error::invalid(name, "given twice"));
        }
        Ok(Some(raw.get()))
    }

    /// As [`Self::take`], for a field that may not be given twice.
    pub(crate) fn once(&mut self, name: &str) -> Result<Option<&'a str>, Error> {
        Ok(self.once_raw(name)?.filter(|text| *text != "null"))
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Takes a field and reads it as `T`.
    pub(crate) fn value<T: serde::Deserialize<'a>>(
        &mut self,
        name: &str,
        expected: &'static str,
    ) -> Result<Option<T>, Error> {
        self.take(name)
            .map(|text| serde_json::from_str(text).map_err(|_| Error::invalid(name, expected)))
            .transpose()
    }

    pub(crate) fn text(&mut self, name: &str) -> Result<Option<String>, Error> {
        self.value(name, "not a string")
    }

    /// Takes a text that must be there.
    pub(crate) fn need(&mut self, name: &str) -> Result<String, Error> {
        self.text(name)?
            .ok_or_else(|| Error::invalid(name, "missing"))
    }

    pub(crate) fn flag(&mut self, name: &str) -> Result<Option<bool>, Error> {
        self.value(name, "neither true nor false")
    }

    pub(crate) fn number(&mut self, name: &str) -> Result<Option<f64>, Error> {
        self.value(name, "not a number")
    }

    /// Takes a figure; a negative one is no limit, as many programs write it.
    pub(crate) fn count(&mut self, name: &str) -> Result<Option<u64>, Error> {
        const EXPECTED: &str = "not a whole number";
        let Some(text) = self.take(name) else {
            return Ok(None);
        };
        match text.strip_prefix('-') {
            Some(digits) => match digits.parse::<u64>() {
                Ok(_) => Ok(None),
                Err(_) => Err(Error::invalid(name, EXPECTED)),
            },
            None => match serde_json::from_str(text) {
                Ok(count) => Ok(Some(count)),
                Err(_) => Err(Error::invalid(name, EXPECTED)),
            },
        }
    }

    pub(crate) fn json(&mut self, name: &str) -> Result<Option<Json>, Error> {
        self.take(name).map(Json::parse).transpose()
    }

    pub(crate) fn object(&mut self, name: &str) -> Result<Option<Self>, Error> {
        self.take(name)
            .map(|text| Self::read(text, name))
            .transpose()
    }

    /// Takes a list; absent is empty.
    pub(crate) fn list(&mut self, name: &str) -> Result<Vec<&'a str>, Error> {
        self.take(name)
            .map_or_else(|| Ok(Vec::new()), |text| elements(text, name))
    }

    /// Takes a list and gives each element to `read`. An error names its place.
    pub(crate) fn each(
        &mut self,
        name: &str,
        read: impl FnMut(&'a str) -> Result<(), Error>,
    ) -> Result<(), Error> {
        self.take(name)
            .map_or(Ok(()), |text| each_element(text, name, read))
    }

    /// Takes an object, where there is one, and gives it to `read`. An error names its place.
    pub(crate) fn inside(
        &mut self,
        name: &str,
        read: impl FnOnce(Self) -> Result<(), Error>,
    ) -> Result<(), Error> {
        match self.object(name)? {
            Some(object) => read(object).map_err(|error| error.within(name, None)),
            None => Ok(()),
        }
    }

    /// Refuses what nobody took and is no hint: providers of other dialects would never hear of it.
    pub(crate) fn finish(self, dialect: Dialect) -> Result<(), Error> {
        match self.rest().find(|(name, _)| !is_hint(name)) {
            Some((name, _)) => Err(Error::peculiar(name, dialect)),
            None => Ok(()),
        }
    }

    /// Every field that nobody took, whatever it asks for.
    pub(crate) fn all(&self) -> impl Iterator<Item = (&str, &'a str)> {
        self.0.iter().map(|(name, raw)| (&**name, raw.get()))
    }

    /// What nobody took and asks for something.
    pub(crate) fn rest(self) -> impl Iterator<Item = (Cow<'a, str>, &'a str)> {
        self.0
            .into_iter()
            .map(|(name, raw)| (name, raw.get()))
            .filter(|(name, raw)| !asks_nothing(name, raw))
    }
}

/// `system_instruction` as `systemInstruction`.
pub(crate) fn camel(name: &str) -> String {
    let mut words = name.split('_');
    let mut camel = words.next().unwrap_or_default().to_owned();
    for word in words {
        let mut letters = word.chars();
        camel.extend(letters.next().map(|first| first.to_ascii_uppercase()));
        camel.push_str(letters.as_str());
    }
    camel
}

/// The elements of a list as text.
pub(crate) fn elements<'a>(text: &'a str, field: &str) -> Result<Vec<&'a str>, Error> {
    let raw: Vec<&RawValue> =
        serde_json::from_str(text).map_err(|_| Error::invalid(field, "not a list"))?;
    if raw.len() > ELEMENTS_MAX {
        return Err(Error::too_large(field, ELEMENTS_MAX, "elements"));
    }
    Ok(raw.into_iter().map(RawValue::get).collect())
}

/// Gives each element of a list to `read`. An error names its place.
pub(crate) fn each_element<'a>(
    text: &'a str,
    name: &str,
    mut read: impl FnMut(&'a str) -> Result<(), Error>,
) -> Result<(), Error> {
    for (index, text) in elements(text, name)?.into_iter().enumerate() {
        read(text).map_err(|error| error.within(name, Some(index)))?;
    }
    Ok(())
}

struct FieldsVisitor;

impl<'de> Visitor<'de> for FieldsVisitor {
    type Value = Option<Vec<(Cow<'de, str>, &'de RawValue)>>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut fields = Vec::new();
        while let Some(key) = map.next_key_seed(Key)? {
            let value = map.next_value()?;
            // the rest is still walked through, so that the text is known to be JSON
            if fields.len() <= FIELDS_MAX {
                fields.push((key, value));
            }
        }
        Ok((fields.len() <= FIELDS_MAX).then_some(fields))
    }
}

/// A key borrowed where it has no escapes.
struct Key;

impl<'de> DeserializeSeed<'de> for Key {
    type Value = Cow<'de, str>;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Self::Value, D::Error> {
        deserializer.deserialize_str(self)
    }
}

impl<'de> Visitor<'de> for Key {
    type Value = Cow<'de, str>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a key")
    }

    fn visit_borrowed_str<E>(self, text: &'de str) -> Result<Self::Value, E> {
        Ok(Cow::Borrowed(text))
    }

    fn visit_str<E>(self, text: &str) -> Result<Self::Value, E> {
        Ok(Cow::Owned(text.to_owned()))
    }
}
