//! Ends a login that a newer one has replaced on its machine.
//!
//! This is no revocation, which would also stop the tasks that were sent to workers with the login.

use super::{TokenDirectory, unbelieved};
use crate::Refusal;
use crate::call_audit as audit;
use aiex_security::{Error, PresentedToken, verify};

impl TokenDirectory {
    /// Stops the renewal of the login that `token` belongs to. Unless a program still uses the token, it is refused from now on.
    ///
    /// # Errors
    /// When `token` is not a login's; those of the registry.
    pub async fn end_replaced_login(&self, token: &str, is_in_use: bool) -> Result<(), Refusal> {
        let presented = PresentedToken::parse(token).map_err(unbelieved)?;
        let found = self.find(presented.id()).await?;
        let (mut record, version) = found.ok_or_else(|| unbelieved(Error::TokenUnknown))?;

        let now = self.clock.now_unix_ms();
        match verify(&record, &presented, now) {
            // The login of an expired token could still be renewed.
            Ok(_) | Err(Error::TokenExpired) => {}
            Err(ended @ (Error::TokenRevoked | Error::TokenReplaced)) => {
                return Err(unbelieved(ended));
            }
            Err(_) => return Err(unbelieved(Error::TokenUnknown)),
        }
        audit::describe(|call| {
            (call.user, call.token_id) = (record.user.clone(), record.token_id.clone());
        });

        let Some(sign_on) = &mut record.sign_on else {
            return Err(Refusal::invalid(
                "this token does not belong to a login",
                "to end it: aiex revoke token ID",
            ));
        };
        // A CI job's login is never renewed. Its end says how long its ID token must be remembered.
        if sign_on.rule.is_none() {
            sign_on.ends_unix_ms = sign_on.ends_unix_ms.min(now);
        }
        if !is_in_use {
            sign_on.replaced_unix_ms = Some(now);
        }
        self.store_recorded("token.withdrawn", &record, version)
            .await?;
        self.remember(record, *self.heard.borrow());
        Ok(())
    }
}
