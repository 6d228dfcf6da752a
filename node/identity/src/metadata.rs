//! A provider's discovery document, and the defaults that follow from it. An explicit setting always wins.

use crate::claims::names;
use crate::config::ClientAuth;
use crate::issuer::endpoint;
use crate::{Config, Error};
use serde_json::Value;
use url::Url;

/// User claims that providers release only for the scope `profile`.
const PROFILE_CLAIMS: [&str; 3] = ["oid", "upn", "preferred_username"];

pub(crate) struct ProviderMetadata(pub(crate) Value);

impl ProviderMetadata {
    pub(crate) fn has(&self, name: &str) -> bool {
        self.0[name].is_string()
    }

    pub(crate) fn endpoint(&self, name: &str) -> Result<Url, Error> {
        endpoint(&self.0, name)
    }

    /// The `scope` parameter. Some providers reject a request that has an unknown scope.
    pub(crate) fn scope(&self, config: &Config) -> String {
        if let Some(scopes) = &config.scopes {
            return scopes.join(" ");
        }
        let supported = &self.0["scopes_supported"];
        let mut scopes = vec!["openid", "email", "groups", "offline_access"];
        scopes.retain(|scope| *scope == "openid" || supported.is_null() || names(supported, scope));
        if PROFILE_CLAIMS.contains(&config.user_claim.as_str()) && names(supported, "profile") {
            scopes.push("profile");
        }
        scopes.join(" ")
    }

    /// The `prompt` parameter.
    ///
    /// A strict provider ignores `offline_access` without `consent` (Core 11). Microsoft Entra does not need it, and
    /// blocks users who may not consent for themselves.
    pub(crate) fn prompt<'a>(&self, config: &'a Config) -> Option<&'a str> {
        if let Some(prompt) = config.prompt.as_deref() {
            return (!prompt.is_empty()).then_some(prompt);
        }
        let is_entra = self.has("cloud_instance_name");
        let is_offline = self
            .scope(config)
            .split(' ')
            .any(|it| it == "offline_access");
        (is_offline && !is_entra).then_some("consent")
    }

    /// How the client secret is sent to an endpoint, such as `token_endpoint`.
    pub(crate) fn client_auth(&self, config: &Config, endpoint: &str) -> ClientAuth {
        let own = self.0.get(format!("{endpoint}_auth_methods_supported"));
        let methods = own.unwrap_or(&self.0["token_endpoint_auth_methods_supported"]);
        let is_post_only =
            names(methods, "client_secret_post") && !names(methods, "client_secret_basic");
        match config.client_auth {
            Some(method) => method,
            None if is_post_only => ClientAuth::Post,
            None => ClientAuth::Basic,
        }
    }
}
