//! OAuth with a remote server: discovery, registration, PKCE and refresh are `rmcp`'s; the tokens stay in one private file.

use crate::Error;
use rmcp::transport::auth::{
    AuthError, AuthorizationManager, AuthorizationRequest, AuthorizationSession,
    CredentialRefreshGuard, CredentialStore, StoredCredentials,
};
use std::path::{Path, PathBuf};

/// For a server that registers no clients by itself.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RegisteredClient {
    pub id: Option<String>,
    pub secret: Option<String>,
    /// Of the redirect address that was registered with it.
    pub callback_port: Option<u16>,
}

/// A login that waits for the browser.
pub struct OAuthLogin(AuthorizationSession);

impl OAuthLogin {
    /// Registers with the server's authorization server. `challenge` is that of its 401.
    pub async fn begin(
        url: &str,
        challenge: Option<&str>,
        redirect: &str,
        client: &RegisteredClient,
        file: &Path,
    ) -> Result<Self, Error> {
        let mut manager = manager(url, file).await?;
        let found = manager
            .resolve_metadata_from_challenge(challenge)
            .await
            .map_err(Error::of)?;
        manager.set_metadata(found.metadata);
        let mut request = AuthorizationRequest::new(redirect).with_client_name("Aiex");
        if let Some(id) = &client.id {
            request = request.with_preregistered_client(id);
        }
        if let Some(secret) = &client.secret {
            request = request.with_client_secret(secret);
        }
        let session = AuthorizationSession::new(manager, request)
            .await
            .map_err(|(_, error)| Error::of(error))?;
        // the server chooses what the desktop is asked to open
        crate::client::check_url(&session.auth_url)?;
        Ok(Self(session))
    }

    /// Where the person logs in.
    #[must_use]
    pub fn url(&self) -> &str {
        &self.0.auth_url
    }

    /// What the browser's request must carry.
    #[must_use]
    pub fn state(&self) -> Option<String> {
        let url = reqwest::Url::parse(self.url()).ok()?;
        url.query_pairs()
            .find(|it| it.0 == "state")
            .map(|it| it.1.into_owned())
    }

    /// Takes the query of the browser's request, and stores the tokens.
    pub async fn finish(self, query: &str) -> Result<(), Error> {
        let called = format!("{}?{query}", self.0.redirect_uri);
        self.0
            .handle_callback_url(&called)
            .await
            .map(drop)
            .map_err(Error::of)
    }
}

pub(crate) async fn manager(url: &str, file: &Path) -> Result<AuthorizationManager, Error> {
    let mut manager = AuthorizationManager::new(url).await.map_err(Error::of)?;
    manager.set_credential_store(TokenFile(file.to_owned()));
    Ok(manager)
}

struct TokenFile(PathBuf);

impl TokenFile {
    fn failure(&self, error: &std::io::Error) -> AuthError {
        AuthError::CredentialStoreError(format!("{}: {error}", self.0.display()))
    }
}

#[async_trait::async_trait]
impl CredentialStore for TokenFile {
    /// A damaged file costs a new login.
    async fn load(&self) -> Result<Option<StoredCredentials>, AuthError> {
        Ok(std::fs::read(&self.0)
            .ok()
            .and_then(|it| serde_json::from_slice(&it).ok()))
    }

    async fn save(&self, credentials: StoredCredentials) -> Result<(), AuthError> {
        aiex_atomic_file::replace_private(
            &self.0,
            serde_json::json!(credentials).to_string().as_bytes(),
        )
        .map_err(|error| self.failure(&error))
    }

    /// A refresh token works once. Whoever waited here reads the new one afterwards.
    async fn acquire_refresh_guard(&self) -> Result<Option<CredentialRefreshGuard>, AuthError> {
        let path = self.0.with_extension("lock");
        let locked = tokio::task::spawn_blocking(move || {
            std::fs::File::create(path).and_then(|file| file.lock().map(|()| file))
        });
        let file = locked
            .await
            .unwrap_or_else(|error| Err(error.into()))
            .map_err(|error| self.failure(&error))?;
        Ok(Some(CredentialRefreshGuard::new(file)))
    }

    async fn clear(&self) -> Result<(), AuthError> {
        match std::fs::remove_file(&self.0) {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => Err(self.failure(&error)),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn one_session_refreshes_at_a_time() {
        let place = tempfile::tempdir().unwrap();
        let guard = TokenFile(place.path().join("login.json"))
            .acquire_refresh_guard()
            .await
            .unwrap();
        let other = std::fs::File::open(place.path().join("login.lock")).unwrap();
        assert!(other.try_lock().is_err());
        drop(guard);
        other.lock().unwrap();
    }
}
