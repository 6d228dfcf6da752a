//! Turns the private key of a GitHub App into a token for one repository, which lasts an hour.

use crate::api::{ForgeApi, now_unix_s};
use crate::{Error, ForgeRepository};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD as BASE64, Engine as _};
use rustls::pki_types::{PrivateKeyDer, pem::PemObject as _};
use serde_json::json;

impl ForgeRepository {
    /// With an `app_id`, the present token is that App's key.
    pub async fn signed_in(self, app_id: Option<&str>) -> Result<Self, Error> {
        let Some(app_id) = app_id else {
            return Ok(self);
        };
        let signed = web_token(self.trimmed_token(), app_id).ok_or_else(|| Error::refused("with app_id, the token of [[workers.forge]] must be the App's RSA private key, as PEM"))?;
        let app = Self {
            token: signed.into(),
            ..self
        };
        let api = ForgeApi::new(&app)?;
        let id = api.get("/installation").await.map_err(|it| {
            it.with_remedy("check app_id, and that the GitHub App is installed for the repository")
        })?["id"]
            .as_u64();
        let url = format!(
            "{}/app/installations/{}/access_tokens",
            api.root,
            id.ok_or_else(|| api.unexpected("names no installation"))?
        );
        let issued = api
            .post_to(&url, &json!({"repositories": [api.name]}))
            .await?;
        let token = issued["token"]
            .as_str()
            .ok_or_else(|| api.unexpected("has no token"))?;
        Ok(Self {
            token: token.into(),
            ..app
        })
    }
}

fn web_token(pem: &str, app_id: &str) -> Option<String> {
    let key = PrivateKeyDer::from_pem_slice(pem.trim_start_matches('\u{feff}').as_bytes()).ok()?;
    let signer = rustls::crypto::ring::sign::any_supported_type(&key)
        .ok()?
        .choose_scheme(&[rustls::SignatureScheme::RSA_PKCS1_SHA256])?;
    // GitHub allows ten minutes, by its own clock
    let claims =
        json!({"iss": app_id, "iat": now_unix_s().saturating_sub(60), "exp": now_unix_s() + 480});
    let text = [json!({"alg": "RS256", "typ": "JWT"}), claims]
        .map(|it| BASE64.encode(it.to_string()))
        .join(".");
    Some(format!(
        "{text}.{}",
        BASE64.encode(signer.sign(text.as_bytes()).ok()?)
    ))
}
