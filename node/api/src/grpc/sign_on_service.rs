//! Sign-on on the wire: the identity provider's word becomes a short-lived token of the cluster.
//!
//! The caller carries what lies between two calls, sealed. So the provider's tokens are stored nowhere in the cluster,
//! and are of no use without it.

use crate::services::Services;
use aiex_audit::AuditRecord;
use aiex_governance::Refusal;
use aiex_governance::call_audit as audit;
use aiex_governance::need_level;
use aiex_identity::{Identity, PendingSignOn, RelyingParty, SignOnStep};
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{self, sign_on_server::SignOn};
use aiex_security::{MintedToken, NewToken, SignOnRecord, data_key_of, mint};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD as BASE64, Engine as _};
use secrecy::ExposeSecret as _;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::sync::Arc;
use tokio::sync::{Semaphore, SemaphorePermit};
use tonic::{Request, Response, Status};

const TICKET: &str = "sign-on ticket";
const RENEWAL: &str = "sign-on renewal";
const TICKET_MS: i64 = 10 * 60_000;
/// Calls to the provider at once; strangers can cause those of a sign-on, so renewals have places of their own.
const CALLS_MAX: usize = 16;

/// Serves `aiex.v1.SignOn`.
pub(crate) struct SignOnService {
    services: Arc<Services>,
    sign_ons: Semaphore,
    renewals: Semaphore,
    exchanges: Semaphore,
}

impl SignOn for SignOnService {
    async fn begin_sign_on(
        &self,
        request: Request<v1::BeginSignOnRequest>,
    ) -> Result<Response<v1::BeginSignOnReply>, Status> {
        let (provider, _place) = self.provider("sign_on.begin", &self.sign_ons)?;
        let begun = match u16::try_from(request.get_ref().callback_port) {
            Ok(0) => provider.begin_on_device().await,
            Ok(port) => provider.begin_in_browser(port).await,
            Err(_) => {
                return Err(Refusal::invalid(
                    "callback_port is not a valid port",
                    "set callback_port to 0 to log in with a device code",
                )
                .into());
            }
        };
        let begun = begun.map_err(refused)?;
        let ticket = self
            .seal(
                TICKET,
                json!((self.services.now_unix_ms() + TICKET_MS, begun.pending)),
            )
            .await?;
        Ok(Response::new(v1::BeginSignOnReply {
            url: begun.url,
            code: begun.code,
            poll_s: begun.poll_s,
            ticket,
            callback_ports: provider
                .config
                .callback_ports
                .iter()
                .map(|port| u32::from(*port))
                .collect(),
        }))
    }

    async fn finish_sign_on(
        &self,
        request: Request<v1::FinishSignOnRequest>,
    ) -> Result<Response<v1::FinishSignOnReply>, Status> {
        let ((provider, _place), now) = (
            self.provider("sign_on.finish", &self.sign_ons)?,
            self.services.now_unix_ms(),
        );
        let (ends, pending): (i64, PendingSignOn) = self
            .open(TICKET, &request.get_ref().ticket, TICKET_MS.unsigned_abs())
            .await?;
        if now > ends {
            return Err(sign_on_again("the sign-on took longer than ten minutes").into());
        }
        let identity = match provider
            .finish(&pending, &request.get_ref().code, now)
            .await
            .map_err(refused)?
        {
            SignOnStep::Done(identity) => identity,
            SignOnStep::Waiting { slow_down } => {
                return Ok(Response::new(v1::FinishSignOnReply {
                    login: None,
                    slow_down,
                }));
            }
        };
        audit::describe(|record| record.user.clone_from(&identity.user));
        self.services
            .tokens
            .prepare_sign_on(&identity.user, &identity.subject)
            .await?;
        let mut minted =
            mint(token_for(&identity, provider.config.token_ms), now).map_err(sign_on_again)?;
        let ends_unix_ms = now.saturating_add_unsigned(provider.config.login_ms);
        minted.record.sign_on = Some(SignOnRecord {
            rule: None,
            subject: identity.subject.clone(),
            ends_unix_ms,
            previous: None,
            frees_name: false,
            replaced_unix_ms: None,
        });
        let login = Some(self.admit(provider, identity, minted, 0).await?);
        Ok(Response::new(v1::FinishSignOnReply {
            login,
            slow_down: false,
        }))
    }

    async fn renew_sign_on(
        &self,
        request: Request<v1::RenewSignOnRequest>,
    ) -> Result<Response<v1::Login>, Status> {
        let ((provider, _place), tokens) = (
            self.provider("sign_on.renew", &self.renewals)?,
            &self.services.tokens,
        );
        let (token_id, refresh_token): (String, String) = self
            .open(
                RENEWAL,
                &request.get_ref().renewal,
                provider.config.login_ms,
            )
            .await?;
        let (now, ended) = (self.services.now_unix_ms(), || {
            sign_on_again("your login has expired or was revoked")
        });
        let (mut token, version) = tokens.find(&token_id).await?.ok_or_else(ended)?;
        audit::describe(|record| (record.user, record.token_id) = (token.user.clone(), token_id));
        let sign_on = token
            .sign_on
            .clone()
            .filter(|it| now < it.ends_unix_ms && it.replaced_unix_ms.is_none() && !token.revoked)
            .ok_or_else(ended)?;
        // The provider may have ended the old refresh token: whatever fails from here on, the caller needs the new one.
        let (identity, renewal) = match provider.renew(&refresh_token, now).await {
            Ok(renewed) => {
                let next = json!((&token.token_id, renewed.refresh_token));
                (renewed.identity, Some(self.seal(RENEWAL, next).await?))
            }
            Err(error) => (Err(error), None),
        };
        let refusal = match identity {
            Ok(identity)
                if (&identity.subject, &identity.user) == (&sign_on.subject, &token.user) =>
            {
                let lifetime_ms = provider
                    .config
                    .token_ms
                    .min(sign_on.ends_unix_ms.abs_diff(now));
                let minted = token
                    .renewed(token_for(&identity, lifetime_ms), now)
                    .map_err(sign_on_again)?;
                return match self.admit(provider, identity, minted, version).await {
                    Ok(login) => Ok(Response::new(login)),
                    Err(refusal) => retry_with(renewal, refusal),
                };
            }
            Ok(_) => sign_on_again("the identity provider now returns a different user"),
            Err(error @ aiex_identity::Error::Refused(_)) => refused(error),
            Err(error) => return retry_with(renewal, refused(error)),
        };
        token.revoked = true;
        tokens
            .store_recorded("token.withdrawn", &token, version)
            .await?;
        Err(refusal.into())
    }

    async fn revoke_renewal(
        &self,
        request: Request<v1::RevokeRenewalRequest>,
    ) -> Result<Response<v1::RevokeRenewalReply>, Status> {
        let (provider, _place) = self.provider("sign_on.revoke", &self.sign_ons)?;
        let renewal = &request.get_ref().renewal;
        let (token_id, refresh_token): (String, String) = self
            .open(RENEWAL, renewal, provider.config.login_ms)
            .await?;
        if let Ok(Some((token, _))) = self.services.tokens.find(&token_id).await {
            audit::describe(|record| (record.user, record.token_id) = (token.user, token_id));
        }
        let revoked = provider.revoke(&refresh_token).await.map_err(refused)?;
        Ok(Response::new(v1::RevokeRenewalReply { revoked }))
    }

    async fn end_replaced_login(
        &self,
        request: Request<v1::EndReplacedLoginRequest>,
    ) -> Result<Response<v1::EndReplacedLoginReply>, Status> {
        audit::describe(|record| record.action = "sign_on.end_replaced".to_owned());
        let _place = self.enter(&self.sign_ons)?;
        let v1::EndReplacedLoginRequest { token, in_use } = request.get_ref();
        self.services
            .tokens
            .end_replaced_login(token, *in_use)
            .await?;
        Ok(Response::new(v1::EndReplacedLoginReply {}))
    }

    async fn exchange_id_token(
        &self,
        request: Request<v1::ExchangeIdTokenRequest>,
    ) -> Result<Response<v1::Login>, Status> {
        const HINT: &str =
            "compare the job's ID token with [[sign_on.workload]] in the nodes' configuration";
        audit::describe(|record| record.action = "sign_on.exchange".to_owned());
        let Some(relying_party) = &self.services.security.sign_on else {
            return Err(Refusal::new(
                ErrorCode::NotFound,
                "this cluster accepts no ID tokens of CI jobs",
                "add [[sign_on.workload]] to the nodes' configuration",
            )
            .into());
        };
        let _place = self.enter(&self.exchanges)?;
        let grant = relying_party
            .exchange(&request.get_ref().id_token, self.services.now_unix_ms())
            .await;
        let grant = grant
            .map_err(refused)
            .map_err(|it| Refusal::new(it.code, it.message, HINT))?;
        let user = grant.token.user.clone();
        audit::describe(|record| record.user.clone_from(&user));
        let MintedToken { text, record } = aiex_security::mint_for(
            &grant.claims,
            grant.token.clone(),
            self.services.now_unix_ms(),
        )
        .map_err(Refusal::internal)?;
        self.services
            .tokens
            .store_for_workload(record.clone(), &grant)
            .await?;
        Ok(Response::new(v1::Login {
            token: text.expose_secret().to_owned(),
            lifetime_ms: record.left_ms(self.services.now_unix_ms()).unwrap_or(0),
            roles: record.roles.iter().map(ToString::to_string).collect(),
            user,
            ..v1::Login::default()
        }))
    }
}

impl SignOnService {
    pub(crate) fn new(services: &Arc<Services>) -> Self {
        Self {
            services: Arc::clone(services),
            sign_ons: Semaphore::new(CALLS_MAX),
            renewals: Semaphore::new(CALLS_MAX),
            exchanges: Semaphore::new(CALLS_MAX),
        }
    }

    fn provider<'a>(
        &self,
        action: &str,
        places: &'a Semaphore,
    ) -> Result<(&RelyingParty, SemaphorePermit<'a>), Refusal> {
        audit::describe(|record| record.action = action.to_owned());
        let configured = self.services.security.sign_on.as_ref();
        let provider = configured.filter(|it| it.config.has_provider()).ok_or_else(|| {
            Refusal::new(
                ErrorCode::NotFound,
                "this cluster has no identity provider",
                "ask an administrator for a token, or for [sign_on] in the nodes' configuration",
            )
        })?;
        Ok((provider, self.enter(places)?))
    }

    fn enter<'a>(&self, places: &'a Semaphore) -> Result<SemaphorePermit<'a>, Refusal> {
        need_level(&self.services)?;
        places.try_acquire().map_err(|_| {
            Refusal::new(
                ErrorCode::Unavailable,
                "too many sign-ons are in progress",
                "try again",
            )
        })
    }

    /// Stores the team, then the token in the place of its `version`.
    async fn admit(
        &self,
        provider: &RelyingParty,
        identity: Identity,
        minted: MintedToken,
        version: u64,
    ) -> Result<v1::Login, Refusal> {
        let (
            Identity {
                user,
                team,
                roles,
                refresh_token,
                ..
            },
            services,
            token,
        ) = (identity, &self.services, minted.record);
        let managed = provider.config.managed_teams();
        let mut known = services.security.policy.teams_of(&user);
        let is_outdated = if team.is_some() {
            known.next() != team
        } else {
            known.any(|name| managed.contains(&name.as_str()))
        };
        if is_outdated {
            let mut record = AuditRecord {
                user: user.clone(),
                resource: user.clone(),
                ..AuditRecord::new("sign_on.team", self.services.now_unix_ms())
            };
            record.add(json!({"team": team}));
            audit::with_change(
                &services.journal,
                move || Some(record.clone()),
                services
                    .budgets
                    .set_managed_team(&user, team.as_deref(), &managed),
            )
            .await??;
        }
        services
            .tokens
            .store_recorded(
                if version == 0 {
                    "token.issued"
                } else {
                    "token.renewed"
                },
                &token,
                version,
            )
            .await?;
        let is_last = token
            .sign_on
            .as_ref()
            .is_some_and(|it| it.ends_unix_ms <= token.expires_unix_ms);
        let renewal = match refresh_token.filter(|_| !is_last) {
            Some(refresh_token) => {
                self.seal(RENEWAL, json!((&token.token_id, refresh_token)))
                    .await?
            }
            None => String::new(),
        };
        Ok(v1::Login {
            token: minted.text.expose_secret().to_owned(),
            lifetime_ms: token.left_ms(self.services.now_unix_ms()).unwrap_or(0),
            renewal,
            user,
            roles: roles.iter().map(ToString::to_string).collect(),
            team: team.unwrap_or_default(),
            failure: String::new(),
        })
    }

    async fn seal(&self, purpose: &str, value: Value) -> Result<String, Refusal> {
        let keys = self.services.journal.cluster_keys().data_keys().await?;
        Ok(BASE64.encode(
            keys.seal_ticket(purpose, value.to_string().as_bytes())
                .map_err(Refusal::internal)?,
        ))
    }

    /// Opens a ticket, also under a key that was replaced at most `lifetime_ms` ago.
    async fn open<T: DeserializeOwned>(
        &self,
        purpose: &str,
        text: &str,
        lifetime_ms: u64,
    ) -> Result<T, Refusal> {
        let (ring, ticket) = (
            self.services.journal.cluster_keys(),
            BASE64.decode(text).unwrap_or_default(),
        );
        if data_key_of(&ticket) > ring.data_keys().await?.newest().version {
            ring.refresh().await?;
        }
        let (keys, since) = (
            ring.data_keys().await?,
            self.services
                .now_unix_ms()
                .saturating_sub_unsigned(lifetime_ms),
        );
        let opened =
            || serde_json::from_slice(&keys.open_ticket(purpose, &ticket, since).ok()?).ok();
        opened()
            .ok_or_else(|| sign_on_again("this sign-on has expired, or belongs to another cluster"))
    }
}

/// Reports a failed renewal. With a new `renewal` that takes a reply, because an error status cannot carry it.
fn retry_with(renewal: Option<String>, refusal: Refusal) -> Result<Response<v1::Login>, Status> {
    let Some(renewal) = renewal else {
        return Err(refusal.into());
    };
    tracing::warn!(reason = refusal.message, "could not renew a login");
    Ok(Response::new(v1::Login {
        renewal,
        failure: refusal.message,
        ..v1::Login::default()
    }))
}

fn token_for(identity: &Identity, lifetime_ms: u64) -> NewToken {
    NewToken {
        user: identity.user.clone(),
        roles: identity.roles.clone(),
        scopes: Vec::new(),
        label: "login".to_owned(),
        lifetime_ms,
    }
}

fn refused(error: aiex_identity::Error) -> Refusal {
    audit::about("", json!({"reason": error.to_string()}));
    error.into()
}

fn sign_on_again(reason: impl ToString) -> Refusal {
    Refusal::new(
        ErrorCode::Unauthenticated,
        reason.to_string(),
        "log in again: aiex login",
    )
}
