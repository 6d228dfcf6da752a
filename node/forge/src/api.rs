//! Sends JSON requests to one repository's REST API. It follows only the redirect to a log, and without the token.

use crate::error::{CHECK_TOKEN, is_transient};
use crate::remote::{http_url, is_loopback};
use crate::{Error, ForgeKind, ForgeRepository};
use reqwest::{Client, RequestBuilder};
use serde_json::Value;
use std::time::Duration;

const TIME_LIMIT: Duration = Duration::from_secs(60);
const RESPONSE_BYTES_MAX: usize = 16 << 20;
const PAGES_MAX: usize = 10;
/// Of a log, which may be far longer.
const TAIL_BYTES_MAX: usize = 256 << 10;

pub(crate) struct ForgeApi<'a> {
    repository: &'a ForgeRepository,
    client: Client,
    /// The repository's resource.
    url: String,
    pub(crate) owner: String,
    pub(crate) name: String,
    pub(crate) root: String,
}

impl<'a> ForgeApi<'a> {
    pub(crate) fn new(repository: &'a ForgeRepository) -> Result<Self, Error> {
        let web = http_url(&repository.url)?;
        let path = web.path().trim_end_matches('/');
        let origin = web.origin().ascii_serialization();
        let default = match repository.kind {
            ForgeKind::Github if origin == "https://github.com" => {
                "https://api.github.com".to_owned()
            }
            ForgeKind::Github if origin.ends_with(".ghe.com") => {
                origin.replacen("://", "://api.", 1)
            }
            ForgeKind::Github => format!("{origin}/api/v3"),
            ForgeKind::Gitlab => format!("{origin}/api/v4"),
            ForgeKind::Gitea => format!(
                "{origin}{}/api/v1",
                path.rsplitn(3, '/').nth(2).unwrap_or_default()
            ),
        };
        let api = http_url(repository.api_url.as_ref().unwrap_or(&default))?;
        // A forge that is served below a path has that path in both URLs.
        let mount = api.path().rsplit_once("/api/").unwrap_or_default().0;
        let name = path
            .strip_prefix(&format!("{mount}/"))
            .unwrap_or(path.trim_start_matches('/'));
        let resource = match (repository.kind, name.split('/').count()) {
            (ForgeKind::Gitlab, 2..) => format!("projects/{}", name.replace('/', "%2F")),
            (ForgeKind::Github | ForgeKind::Gitea, 2) => format!("repos/{name}"),
            _ => {
                return Err(Error::refused(format!(
                    "{web} is not the URL of a repository"
                )));
            }
        };
        let _installed_before = rustls::crypto::ring::default_provider().install_default();
        let mut client = Client::builder()
            .user_agent("aiex")
            .timeout(TIME_LIMIT)
            .redirect(reqwest::redirect::Policy::none());
        if is_loopback(&api) {
            client = client.no_proxy();
        }
        Ok(Self {
            repository,
            client: client
                .build()
                .map_err(|error| transport_failure(repository, &error))?,
            url: format!("{}/{resource}", api.as_str().trim_end_matches('/')),
            root: api.as_str().trim_end_matches('/').to_owned(),
            name: name.rsplit('/').next().unwrap_or_default().to_owned(),
            owner: name.split('/').next().unwrap_or_default().to_owned(),
        })
    }

    pub(crate) async fn get(&self, path: &str) -> Result<Value, Error> {
        self.send(self.client.get(format!("{}{path}", self.url)))
            .await
    }

    /// All items of a list. `path` has a query.
    pub(crate) async fn pages(&self, path: &str) -> Result<Vec<Value>, Error> {
        let mut all = Vec::new();
        for page in 1..=PAGES_MAX {
            match items(&self.get(&format!("{path}&page={page}")).await?) {
                [] => return Ok(all),
                more => all.extend_from_slice(more),
            }
        }
        Err(Error::refused(format!("there are more than {}", all.len())))
    }

    /// The end of a text. GitHub and GitLab may keep it in a storage of their own.
    pub(crate) async fn tail(&self, path: &str) -> Result<String, Error> {
        let failed = |error| transport_failure(self.repository, &error);
        let request = self.client.get(format!("{}{path}", self.url));
        let request = request.bearer_auth(self.repository.trimmed_token());
        let mut response = request.send().await.map_err(failed)?;
        let stored = response
            .headers()
            .get("location")
            .filter(|_| response.status().is_redirection());
        let stored = stored
            .and_then(|it| response.url().join(it.to_str().ok()?).ok())
            .filter(|it| it.scheme() == "https" || it.origin() == response.url().origin());
        if let Some(url) = stored {
            response = self.client.get(url).send().await.map_err(failed)?;
        }
        let mut end = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(failed)? {
            end.extend_from_slice(&chunk);
            if end.len() > 2 * TAIL_BYTES_MAX {
                end.drain(..end.len() - TAIL_BYTES_MAX);
            }
        }
        if !response.status().is_success() {
            return Err(self.failure(&response, &end));
        }
        Ok(self
            .repository
            .without_token(&String::from_utf8_lossy(&end)))
    }

    pub(crate) async fn post(&self, path: &str, body: &Value) -> Result<Value, Error> {
        self.send(self.client.post(format!("{}{path}", self.url)).json(body))
            .await
    }

    pub(crate) async fn post_to(&self, url: &str, body: &Value) -> Result<Value, Error> {
        self.send(self.client.post(url).json(body)).await
    }

    pub(crate) async fn update(&self, path: &str, body: &Value) -> Result<Value, Error> {
        let method = if self.repository.kind == ForgeKind::Gitlab {
            reqwest::Method::PUT
        } else {
            reqwest::Method::PATCH
        };
        self.send(
            self.client
                .request(method, format!("{}{path}", self.url))
                .json(body),
        )
        .await
    }

    /// GitHub only. Gives `data`.
    pub(crate) async fn graphql(&self, query: &str, variables: Value) -> Result<Value, Error> {
        match self.graphql_in_part(query, variables).await? {
            (mut answer, None) => Ok(answer.get_mut("data").map_or(Value::Null, Value::take)),
            (_, Some(error)) => Err(error),
        }
    }

    /// Gives `data` and `errors` in one, and the first error if a part of `data` is missing.
    pub(crate) async fn graphql_in_part(
        &self,
        query: &str,
        variables: Value,
    ) -> Result<(Value, Option<Error>), Error> {
        let url = format!("{}/graphql", self.root.trim_end_matches("/v3"));
        let answer = self
            .post_to(
                &url,
                &serde_json::json!({"query": query, "variables": variables}),
            )
            .await?;
        let Some(cause) = answer["errors"][0]["message"].as_str() else {
            return Ok((answer, None));
        };
        let message = format!("{url} refused: {}", self.repository.quote(cause));
        if cause.contains("rate limit") {
            return Err(Error::rate_limited(message, None));
        }
        Ok((answer, Some(Error::refused(message))))
    }

    pub(crate) fn unexpected(&self, problem: &str) -> Error {
        Error::refused(format!("the response from {} {problem}", self.url))
            .with_remedy("check the Git host's kind and API URL in [[workers.forge]]")
    }

    async fn send(&self, request: RequestBuilder) -> Result<Value, Error> {
        let failed = |error| transport_failure(self.repository, &error);
        let mut response = request
            .bearer_auth(self.repository.trimmed_token())
            .header("accept", "application/json")
            .send()
            .await
            .map_err(failed)?;
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(failed)? {
            body.extend_from_slice(&chunk);
            if body.len() > RESPONSE_BYTES_MAX {
                return Err(self.unexpected(&format!("exceeds {RESPONSE_BYTES_MAX} bytes")));
            }
        }
        if response.status().is_success() {
            return serde_json::from_slice(&body).map_err(|_| self.unexpected("is not JSON"));
        }
        Err(self.failure(&response, &body))
    }

    fn failure(&self, response: &reqwest::Response, body: &[u8]) -> Error {
        let (status, cause) = (response.status(), self.repository.quote(&error_text(body)));
        let message = format!(
            "the API of {} answered HTTP {status}: {cause}",
            self.repository.url
        );
        match status.as_u16() {
            status if is_transient(status) => Error::unreachable(message),
            // GitHub reports rate limits as 403.
            403 | 429 if status == 429 || cause.contains("rate limit") => {
                Error::rate_limited(message, seconds_to_wait(response.headers()))
            }
            300..=399 | 401..=404 => Error::refused(message).with_remedy(CHECK_TOKEN),
            _ => Error::refused(message),
        }
    }
}

fn error_text(body: &[u8]) -> String {
    let document: Value = serde_json::from_slice(body).unwrap_or_default();
    let parts: Vec<_> = ["message", "errors", "error", "error_description"]
        .iter()
        .map(|name| &document[name])
        .flat_map(|value| {
            value
                .as_array()
                .map_or(std::slice::from_ref(value), Vec::as_slice)
        })
        .filter(|value| !value.is_null())
        .map(|value| {
            value
                .as_str()
                .or(value["message"].as_str())
                .map_or_else(|| value.to_string(), str::to_owned)
        })
        .collect();
    if parts.is_empty() {
        return String::from_utf8_lossy(body).into_owned();
    }
    parts.join("; ")
}

fn transport_failure(repository: &ForgeRepository, error: &reqwest::Error) -> Error {
    let causes = std::iter::successors(Some(error as &dyn std::error::Error), |error| {
        error.source()
    });
    let cause = repository.quote(&causes.last().map(ToString::to_string).unwrap_or_default());
    let message = format!("cannot call the API of {}: {cause}", repository.url);
    if error.is_builder() {
        Error::refused(message)
    } else {
        Error::unreachable(message)
    }
}

fn seconds_to_wait(headers: &reqwest::header::HeaderMap) -> Option<u64> {
    let number = |name: &str| headers.get(name)?.to_str().ok()?.parse::<u64>().ok();
    let reset = ["x-ratelimit", "ratelimit"]
        .iter()
        .find(|it| number(&format!("{it}-remaining")) == Some(0))
        .and_then(|it| number(&format!("{it}-reset")));
    number("retry-after").or(reset.map(|it| it.saturating_sub(now_unix_s()) + 1))
}

pub(crate) fn now_unix_s() -> u64 {
    std::time::UNIX_EPOCH
        .elapsed()
        .unwrap_or_default()
        .as_secs()
}

pub(crate) fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

pub(crate) fn string(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

/// Of a time as the forges write it.
pub(crate) fn unix_s(value: &Value) -> Option<i64> {
    Some(value.as_str()?.parse::<jiff::Timestamp>().ok()?.as_second())
}

/// For one part of a path.
pub(crate) fn encoded(name: &str) -> String {
    const RESERVED: &percent_encoding::AsciiSet =
        &percent_encoding::NON_ALPHANUMERIC.remove(b'-').remove(b'_');
    percent_encoding::utf8_percent_encode(name, RESERVED).to_string()
}
