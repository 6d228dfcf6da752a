//! The login that `aiex login` leaves on this machine, and its silent renewal.
//!
//! It is only shown to the addresses that it came from. Programs take turns to renew it: a provider that sees one
//! refresh token twice ends the login.

use crate::environment::{Environment, now_unix_ms};
use crate::error::Error;
use crate::route::Route;
use crate::runtime::to_end;
use aiex_client::{Config, Endpoints, Token};
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{Login, RenewSignOnRequest};
use serde::{Deserialize, Serialize};
use std::fs::{self, File, TryLockError};
use std::path::PathBuf;
use std::thread;
use std::time::{Duration, UNIX_EPOCH};

/// By the wall clock, which goes on while a laptop sleeps.
const LOOK_EVERY: Duration = Duration::from_millis(500);
const RETRY_AFTER: Duration = Duration::from_secs(5);

/// Where the login to one cluster is kept.
#[derive(Clone)]
pub(crate) struct LoginFile {
    path: PathBuf,
    endpoints: Endpoints,
    config: Config,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct StoredLogin {
    pub(crate) token: String,
    pub(crate) expires_unix_ms: i64,
    renewal: String,
    renew_unix_ms: i64,
}

/// A login that a newer one has replaced on this machine.
pub(crate) struct ReplacedLogin {
    pub(crate) token: String,
    /// Whether a program on this machine still runs with it.
    pub(crate) is_in_use: bool,
}

impl LoginFile {
    pub(crate) fn new(environment: &Environment, endpoints: Endpoints, config: Config) -> Self {
        let mut addresses = endpoints.addresses().to_vec();
        addresses.sort();
        let name = format!(
            "login-{:.32}.json",
            blake3::hash(addresses.join(",").as_bytes()).to_hex()
        );
        Self {
            path: environment.state_dir.join(name),
            endpoints,
            config,
        }
    }

    /// The way to the cluster with this token; the calls of a sign-on look at none.
    pub(crate) fn route(&self, token: Option<&str>) -> Result<Route, Error> {
        Ok(Route {
            endpoints: self.endpoints.clone(),
            token: Token::new(token.unwrap_or("none"))?,
            config: self.config.clone(),
            local: None,
        })
    }

    /// A token that a thread renews for as long as anybody holds it.
    pub(crate) fn token(self) -> Result<Option<Token>, Error> {
        // Taken before the login is read, so that a login in between sees it.
        let in_use = self.path.exists().then(|| self.mark_in_use()).flatten();
        let Some(login) = self.current()? else {
            return Ok(None);
        };
        let token = Token::new(&login.token)?;
        let held = token.clone();
        thread::spawn(move || self.keep_renewing(&held, login, in_use));
        Ok(Some(token))
    }

    /// The login, renewed if half of its time is over.
    pub(crate) fn current(&self) -> Result<Option<StoredLogin>, Error> {
        let known = self.read()?;
        if !known.as_ref().is_some_and(StoredLogin::is_due) {
            return Ok(known);
        }
        let _turn = self.lock()?;
        let Some(known) = self.read()? else {
            return Ok(None);
        };
        if !known.is_due() {
            return Ok(Some(known));
        }
        let (route, request) = (
            self.route(None)?,
            RenewSignOnRequest {
                renewal: known.renewal.clone(),
            },
        );
        // on a thread of its own: the caller may be inside a runtime
        let renewed = thread::spawn(move || to_end(renew(route, request))).join();
        match renewed.map_err(|_| Error::internal("the login renewal was interrupted"))? {
            Ok(login) if login.token.is_empty() => {
                let known = self.write(StoredLogin {
                    renewal: login.renewal,
                    ..known
                })?;
                if login.failure.is_empty() || now_unix_ms() < known.expires_unix_ms {
                    return Ok(Some(known));
                }
                Err(Error::refused(
                    ErrorCode::Unavailable,
                    format!("the login could not be renewed: {}", login.failure),
                    "try again, or log in again: aiex login",
                ))
            }
            Ok(login) => self.write(StoredLogin::of(&login)).map(Some),
            Err(error) if !is_final(&error) && now_unix_ms() < known.expires_unix_ms => {
                Ok(Some(known))
            }
            Err(error) => Err(error),
        }
    }

    /// Stores a new login, and returns the one that it replaces.
    pub(crate) fn save(&self, login: &Login) -> Result<Option<ReplacedLogin>, Error> {
        let _turn = self.lock()?;
        let earlier = self.read().ok().flatten();
        self.write(StoredLogin::of(login))?;

        // Programs that start from now on lock a new file, as they use the new login.
        let users = self.users_file();
        let is_in_use = File::open(&users)
            .is_ok_and(|file| matches!(file.try_lock(), Err(TryLockError::WouldBlock)));
        let _absent_if_nobody_used_it = fs::remove_file(&users);

        Ok(earlier.map(|earlier| ReplacedLogin {
            token: earlier.token,
            is_in_use,
        }))
    }

    /// Removes the login, and returns its latest renewal if it has one.
    pub(crate) fn remove(&self) -> Result<Option<String>, Error> {
        let _turn = self.lock()?;
        let renewal = self.read().ok().flatten().map(|login| login.renewal);
        fs::remove_file(&self.path).map_err(|error| Error::file("remove", &self.path, &error))?;
        Ok(renewal.filter(|it| !it.is_empty()))
    }

    fn keep_renewing(&self, token: &Token, mut login: StoredLogin, mut in_use: Option<File>) {
        while token.is_shared() && !login.renewal.is_empty() {
            let expires = UNIX_EPOCH + Duration::from_millis(login.expires_unix_ms.unsigned_abs());
            let _was_sound = token.replace(&login.token, Some(expires));
            thread::sleep(LOOK_EVERY);
            if !login.is_due() {
                continue;
            }
            match self.current() {
                // It may be that of a newer login, which has another lock.
                Ok(Some(next)) if !next.is_due() => (login, in_use) = (next, self.mark_in_use()),
                Ok(None) => break,
                Err(error) if is_final(&error) => break,
                _ => thread::sleep(RETRY_AFTER),
            }
        }
        // from now on the cluster says what is wrong with it
        let _was_sound = token.replace(&login.token, None);

        while in_use.is_some() && token.is_shared() {
            thread::sleep(LOOK_EVERY);
        }
    }

    /// Tells a later `aiex login` that this program uses the stored login, for as long as the returned file is open.
    fn mark_in_use(&self) -> Option<File> {
        let file = File::create(self.users_file()).ok()?;
        file.lock_shared().ok().map(|()| file)
    }

    fn users_file(&self) -> PathBuf {
        self.path.with_extension("in-use")
    }

    /// A damaged file is no login.
    fn read(&self) -> Result<Option<StoredLogin>, Error> {
        match fs::read(&self.path) {
            Ok(saved) => Ok(serde_json::from_slice(&saved).ok()),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(Error::file("read", &self.path, &error)),
        }
    }

    /// Whole or not at all, with mode 0600.
    fn write(&self, stored: StoredLogin) -> Result<StoredLogin, Error> {
        aiex_executor::project_state::replace_file(
            &self.path,
            serde_json::json!(stored).to_string().as_bytes(),
        )?;
        Ok(stored)
    }

    fn lock(&self) -> Result<File, Error> {
        let path = self.path.with_extension("lock");
        let opened = path
            .parent()
            .map_or(Ok(()), fs::create_dir_all)
            .and_then(|()| File::create(&path));
        opened
            .and_then(|file| file.lock().map(|()| file))
            .map_err(|error| Error::file("lock", &path, &error))
    }
}

impl StoredLogin {
    fn of(login: &Login) -> Self {
        let after = |ms| now_unix_ms().saturating_add_unsigned(ms);
        Self {
            token: login.token.clone(),
            expires_unix_ms: after(login.lifetime_ms),
            renewal: login.renewal.clone(),
            renew_unix_ms: after(login.lifetime_ms / 2),
        }
    }

    fn is_due(&self) -> bool {
        !self.renewal.is_empty() && now_unix_ms() >= self.renew_unix_ms
    }
}

/// True when the login is over, and not just out of reach.
pub(crate) const fn is_final(error: &Error) -> bool {
    matches!(
        error,
        Error::Refused {
            code: ErrorCode::Unauthenticated,
            ..
        }
    )
}

/// Tries each node once: the client turns from one that cannot answer.
async fn renew(route: Route, request: RenewSignOnRequest) -> Result<Login, Error> {
    let client = route.connect().await?;
    for _ in 1..route.endpoints.addresses().len() {
        match client.renew_sign_on(request.clone()).await {
            Err(error) if error.retryable => {}
            answered => return Ok(answered?),
        }
    }
    Ok(client.renew_sign_on(request).await?)
}
