//! Base URLs as people write them: what belongs behind one is the dialect's business.

use reqwest::Url;

/// Ends of addresses that a dialect adds itself.
const ENDPOINTS: [&str; 9] = [
    "/chat/completions",
    "/completions",
    "/responses",
    "/messages",
    "/embeddings",
    "/models",
    "/api/chat",
    "/api/generate",
    "/api/tags",
];

/// Checks the form of a base URL.
///
/// # Errors
/// What is wrong, and what to write instead.
pub(super) fn check(base_url: &str) -> Result<(), (String, String)> {
    let parsed = Url::parse(base_url);
    let parsed = parsed.ok().filter(|url| {
        let is_web = matches!(url.scheme(), "http" | "https");
        is_web && url.has_host()
    });
    let Some(url) = parsed else {
        let hint = "write it as https://HOST/v1".to_owned();
        return Err((format!("{base_url:?} is not an http or https URL"), hint));
    };
    let written = base_url.trim();
    let end = written.find(['?', '#']).unwrap_or(written.len());
    let (plain, more) = written.split_at(end);
    let plain = plain.trim_end_matches('/');
    let instead = |base: &str| format!("write {base:?}");
    if !more.is_empty() {
        // what stands there may be a key
        let sign = &more[..1];
        let message = format!("the URL has a {sign:?}, so no path can be appended");
        // Azure's addresses of deployments do not work without their query
        if let Some((resource, _)) = plain.split_once("/openai/deployments") {
            let hint = instead(&format!("{resource}/openai/v1"));
            return Err((message, hint));
        }
        return Err((message, instead(plain)));
    }
    let path = url.path().trim_end_matches('/');
    let endpoint = ENDPOINTS.iter().find(|end| path.ends_with(*end));
    match endpoint {
        Some(endpoint) => {
            let base = plain.strip_suffix(endpoint).unwrap_or(plain);
            let message = format!("{written:?} ends with {endpoint}, which the node adds itself");
            Err((message, instead(base)))
        }
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_the_dialect_adds_is_refused_with_the_right_form() {
        for good in [
            "https://api.openai.com/v1",
            "https://api.openai.com/v1/",
            " https://h ",
            "http://127.0.0.1:11434",
            "https://h.openai.azure.com/openai/v1",
            "https://h/team/messages-proxy",
        ] {
            assert_eq!(check(good), Ok(()), "{good}");
        }
        for (wrong, instead) in [
            ("https://h/v1/chat/completions", "https://h/v1"),
            ("https://h/v1/chat/completions/", "https://h/v1"),
            ("https://h/v1/messages", "https://h/v1"),
            ("https://h/v1/responses", "https://h/v1"),
            ("http://h:11434/api/chat", "http://h:11434"),
            ("https://h/v1?api-version=2025-01-01", "https://h/v1"),
            (
                "https://h/openai/deployments/d?api-version=1",
                "https://h/openai/v1",
            ),
            ("https://h/v1/#", "https://h/v1"),
        ] {
            let (message, hint) = check(wrong).unwrap_err();
            assert_eq!(hint, format!("write {instead:?}"), "{message}");
        }
        let (message, hint) = check("https://h/v1?key=secret").unwrap_err();
        assert!(!(message + &hint).contains("secret"));
        assert!(check("h/v1").is_err() && check("ftp://h").is_err());
    }
}
