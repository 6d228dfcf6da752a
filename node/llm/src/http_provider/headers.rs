//! The key and the further headers of one provider.

use super::header_of;
use crate::config::ProviderConfig;
use crate::error::Error;
use crate::key_reference::{KeySource, ProviderKeys, SecretRef, SecretResolver};
use aiex_dialect::Dialect;
use http::header::AUTHORIZATION;
use http::{HeaderMap, HeaderName, HeaderValue};
use secrecy::ExposeSecret as _;

/// Headers that the node writes itself.
const RESERVED: [&str; 6] = [
    "accept",
    "accept-encoding",
    "connection",
    "content-length",
    "content-type",
    "transfer-encoding",
];

#[derive(Default)]
pub(crate) struct ProviderHeaders {
    key: Option<KeySource>,
    /// None: the dialect's own.
    key_header: Option<HeaderName>,
    plain: HeaderMap,
    secret: Vec<(HeaderName, KeySource)>,
}

impl ProviderHeaders {
    /// Resolves the settings of the provider at `path`.
    pub(crate) fn of(
        options: &ProviderConfig,
        path: &str,
        secrets: &dyn SecretResolver,
        keys: &ProviderKeys,
    ) -> Result<Self, Error> {
        let mut headers = Self::default();
        if let Some(key) = &options.key {
            headers.key = Some(KeySource::of(key, &format!("{path}.key"), secrets, keys)?);
        }
        if let Some(name) = &options.key_header {
            headers.key_header = Some(header_name(name, &format!("{path}.key_header"))?);
        } else if options
            .dialect
            .wire()
            .is_some_and(|it| it.wants_bearer(options.base_url.trim()))
        {
            headers.key_header = Some(AUTHORIZATION);
        }
        let path = format!("{path}.headers");
        for (name, value) in &options.headers {
            let name = header_name(name, &path)?;
            if value.parse::<SecretRef>().is_ok() {
                headers
                    .secret
                    .push((name, KeySource::of(value, &path, secrets, keys)?));
                continue;
            }
            let wrong = |_| {
                Error::config(
                    &path,
                    format!("the value of {name} has characters not allowed in a header"),
                )
            };
            let value = HeaderValue::from_str(value).map_err(wrong)?;
            headers.plain.insert(name, value);
        }
        for key in headers.secrets().filter_map(|source| source.key().ok()) {
            header_of(&key, &options.name)?;
        }
        Ok(headers)
    }

    pub(crate) fn secrets(&self) -> impl Iterator<Item = &KeySource> {
        self.key
            .iter()
            .chain(self.secret.iter().map(|(_, source)| source))
    }

    /// Returns the headers with every secret as it is now.
    pub(super) fn now(&self, dialect: Dialect, provider: &str) -> Result<HeaderMap, Error> {
        let key = self.key.as_ref().map(KeySource::key).transpose()?;
        let usual = key.as_ref().filter(|_| self.key_header.is_none());
        let usual = usual.map(|key| header_of(key, provider)).transpose()?;
        let mut headers = dialect.headers(usual.as_ref());
        if let (Some(name), Some(mut key)) = (&self.key_header, key) {
            if name == AUTHORIZATION {
                key = format!("Bearer {}", key.expose_secret().trim()).into();
            }
            headers.insert(name, header_of(&key, provider)?);
        }
        for (name, value) in &self.plain {
            headers.insert(name, value.clone());
        }
        for (name, source) in &self.secret {
            headers.insert(name, header_of(&source.key()?, provider)?);
        }
        Ok(headers)
    }
}

fn header_name(name: &str, path: &str) -> Result<HeaderName, Error> {
    let wrong = |_| Error::config(path, format!("{name:?} is not a valid header name"));
    let name: HeaderName = name.parse().map_err(wrong)?;
    if RESERVED.contains(&name.as_str()) {
        return Err(Error::config(
            path,
            format!("the node sets {name} itself; leave it out"),
        ));
    }
    Ok(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sent(key_header: Option<&str>, name: &str, value: &str) -> Result<HeaderMap, Error> {
        let options = ProviderConfig {
            key: Some("env:K".into()),
            key_header: key_header.map(str::to_owned),
            headers: [(name.to_owned(), value.to_owned())].into(),
            ..ProviderConfig::new("p", crate::Dialect::Anthropic, "https://a.example")
        };
        let secrets = |_: &SecretRef| Ok("k1".into());
        ProviderHeaders::of(&options, "p", &secrets, &ProviderKeys::default())?
            .now(Dialect::Anthropic, "p")
    }

    #[test]
    fn the_key_goes_into_one_header() {
        for (setting, name, value) in [
            (None, "x-api-key", "k1"),
            (Some("api-key"), "api-key", "k1"),
            (Some("Authorization"), "authorization", "Bearer k1"),
        ] {
            let headers = sent(setting, "X-Cost-Centre", "shop").unwrap();
            assert_eq!(headers[name], value);
            assert_eq!(headers["x-cost-centre"], "shop");
            assert_eq!(headers.len(), 3, "with the version");
        }
    }

    #[test]
    fn further_headers_are_resolved_and_checked() {
        let secret = &sent(None, "x-plan", "file:/plan").unwrap()["x-plan"];
        assert!(secret == "k1" && secret.is_sensitive());
        for (name, value) in [("a b", "c"), ("Content-Length", "1"), ("a", "b\nc")] {
            assert!(sent(None, name, value).is_err(), "{name}");
        }
    }
}
