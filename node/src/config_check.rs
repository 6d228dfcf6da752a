//! Finds the mistakes that show only when the parts of a node are built. Writes nothing and connects to nothing.

use crate::config::{self, Config, ConfigError, NodeConfig};
use crate::{llm_gateway, secrets, security, startup_hints};
use aiex_api::ClientTls;
use std::fs::File;

/// Checks the configuration with its secrets, before anything is made on disk.
pub(crate) fn before_start(config: &Config) -> Result<(), ConfigError> {
    config.check_keys(|setting, key| match setting {
        config::SECRET_KEY => secrets::cluster_secret(key).map(|_| ()),
        config::PREVIOUS_SECRET => secrets::previous_cluster_secret(key).map(|_| ()),
        config::MASTER_KEY => secrets::master_key(key).map(|_| ()),
        config::FIRST_TOKEN => secrets::first_token(key).map(|_| ()),
        _ => secrets::provider_key(key).map(|_| ()),
    })?;
    check_parts(config, secrets::provider_key)
}

/// Checks the configuration for `--check-config`, which may run on a machine that lacks the node's secrets.
///
/// Returns a warning when the certificate could not be checked.
pub(crate) fn without_secrets(config: &Config) -> Result<Option<String>, ConfigError> {
    config.check_keys(|_, key| secrets::placeholder(key).map(|_| ()))?;
    check_parts(config, secrets::placeholder)?;
    check_certificate(&config.node)
}

fn check_parts(config: &Config, resolve: secrets::Resolve) -> Result<(), ConfigError> {
    llm_gateway::check(&config.llm, resolve)?;
    security::check(config, resolve)
}

fn check_certificate(config: &NodeConfig) -> Result<Option<String>, ConfigError> {
    let (Some(certificate), Some(key)) = (&config.tls_certificate, &config.tls_key) else {
        return Ok(None);
    };
    for path in [certificate, key] {
        // like a secret, it may be readable only by the node
        if let Err(error) = File::open(path) {
            return Ok(Some(format!(
                "node.tls_certificate and node.tls_key were not checked: {}: {error}",
                path.display()
            )));
        }
    }
    match ClientTls::load(certificate.clone(), key.clone()) {
        Ok(_) => Ok(None),
        Err(error) => Err(ConfigError {
            message: error.to_string(),
            hint: startup_hints::CERTIFICATE_HINT.to_owned(),
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn checked(text: &str) -> Result<Option<String>, ConfigError> {
        let _ = rustls::crypto::ring::default_provider().install_default();
        without_secrets(&toml::from_str(text).unwrap())
    }

    fn webhook(url: &str, secret: &str) -> String {
        format!("[[audit.sink]]\nkind = \"webhook\"\nurl = \"{url}\"\nsecret = \"{secret}\"\n")
    }

    #[test]
    fn what_would_fail_at_startup_is_found_without_the_secrets() {
        let (url, absent) = ("https://audit.example/", "env:AIEX_ABSENT_SECRET");
        assert_eq!(checked(&webhook(url, absent)), Ok(None));
        let pattern = "[llm.redaction.patterns]\ncustomer = '('\n".to_owned();
        for (text, setting) in [
            (webhook("audit.example", absent), "audit.sink[0]"),
            (webhook(url, "cluster:team"), "audit.sink[0].secret"),
            (pattern, "llm.redaction.patterns"),
        ] {
            let refused = checked(&text).unwrap_err();
            assert!(refused.message.contains(setting), "{refused}");
        }
    }

    #[test]
    fn a_certificate_is_checked_or_reported_as_unchecked() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("node.pem");
        let text = format!("[node]\ntls_certificate = {path:?}\ntls_key = {path:?}\n");
        let warning = checked(&text).unwrap().unwrap();
        assert!(warning.contains("were not checked"), "{warning}");
        std::fs::write(&path, "no certificate").unwrap();
        let refused = checked(&text).unwrap_err();
        assert!(refused.message.contains("node.pem"), "{refused}");
    }
}
