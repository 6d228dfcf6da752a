//! Tokens on the wire.

use crate::grpc::caller::permit;
use crate::services::Services;
use crate::status_metrics;
use aiex_coordinator::BackupLink;
use aiex_governance::Refusal;
use aiex_governance::call_audit as audit;
use aiex_governance::call_audit::StreamAuditor;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{self, admin_server::Admin};
use aiex_security::{
    AccessRole, Action, ClusterBackup, ConsoleOpen, KeyVersion, NewToken, ProfileRead, Scope,
    TokenCreate, TokenList, TokenRecord, TokenRevoke, ceiling,
};
use bytes::Bytes;
use futures_util::stream::{self, BoxStream, StreamExt};
use serde_json::json;
use std::sync::Arc;
use tokio::sync::{mpsc, oneshot};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status};

/// Pieces of a backup that wait for the client.
const PIECES_WAITING: usize = 8;

/// Serves `aiex.v1.Admin`.
pub(crate) struct AdminService {
    pub(crate) services: Arc<Services>,
}

impl Admin for AdminService {
    type BackupStream = BoxStream<'static, Result<v1::BackupChunk, Status>>;

    async fn backup(
        &self,
        request: Request<v1::BackupRequest>,
    ) -> Result<Response<Self::BackupStream>, Status> {
        let permit = permit(&request, ClusterBackup)?;
        tracing::info!(user = permit.principal().user, "backup started");
        let wanted = request.into_inner();
        if wanted.allow_incomplete {
            audit::describe(|record| record.add(json!({"allow_incomplete": true})));
        }
        let (pieces, ready) = mpsc::channel(PIECES_WAITING);
        let (done, ended) = oneshot::channel();
        let services = Arc::clone(&self.services);
        let auditor = StreamAuditor::of_call();
        self.services.spawn(async move {
            let written = back_up(&services, &wanted, pieces).await;
            if let Err(refusal) = &written {
                auditor.refused(None, refusal.code);
            }
            // Nobody listens when the client is gone.
            let _ = done.send(written);
        });
        let chunks = ReceiverStream::new(ready).map(|data| {
            Ok(v1::BackupChunk {
                data,
                ..Default::default()
            })
        });
        let end = stream::once(ended).filter_map(async |ended| match ended {
            Ok(Ok(link)) => {
                if link.missing.is_empty() {
                    status_metrics::set_backup_taken();
                }
                let last = v1::BackupChunk {
                    data: Bytes::new(),
                    cursor: link.cursor.into(),
                    incremental: link.incremental,
                    missing: link.missing,
                };
                (!last.cursor.is_empty() || !last.missing.is_empty()).then_some(Ok(last))
            }
            Ok(Err(refusal)) => Some(Err(Status::from(refusal))),
            Err(_) => Some(Err(Status::unavailable("the node is stopping"))),
        });
        Ok(Response::new(chunks.chain(end).boxed()))
    }

    async fn create_token(
        &self,
        request: Request<v1::CreateTokenRequest>,
    ) -> Result<Response<v1::CreateTokenReply>, Status> {
        permit(&request, TokenCreate)?;
        let wanted = request.into_inner();
        let roles = wanted.roles.iter().map(|role| role_from_wire(role));
        let request = NewToken {
            user: wanted.user,
            roles: roles.collect::<Result<_, _>>()?,
            scopes: wanted.scopes,
            label: wanted.label,
            lifetime_ms: wanted.lifetime_ms,
        };
        let (token, record) = self.services.tokens.create(request).await?;
        Ok(Response::new(v1::CreateTokenReply {
            token,
            info: Some(token_to_wire(record)),
        }))
    }

    async fn list_tokens(
        &self,
        request: Request<v1::ListTokensRequest>,
    ) -> Result<Response<v1::ListTokensReply>, Status> {
        let permit = permit(&request, TokenList)?;
        let records = self.services.tokens.list().await?;
        let visible = records
            .into_iter()
            .filter(|record| permit.covers(&record.user).is_ok());
        Ok(Response::new(v1::ListTokensReply {
            tokens: visible.map(token_to_wire).collect(),
        }))
    }

    async fn revoke_token(
        &self,
        request: Request<v1::RevokeTokenRequest>,
    ) -> Result<Response<v1::RevokeTokenReply>, Status> {
        let permit = permit(&request, TokenRevoke)?;
        let token_id = &request.get_ref().token_id;
        // no more than an id has: people paste whole tokens
        audit::about(&format!("{token_id:.16}"), json!({}));
        if let Some((record, _)) = self.services.tokens.find(token_id).await? {
            permit.covers(&record.user).map_err(Refusal::from)?;
        }
        self.services
            .tokens
            .revoke(token_id, &permit.principal().user)
            .await?;
        Ok(Response::new(v1::RevokeTokenReply {}))
    }

    async fn create_ticket(
        &self,
        request: Request<v1::TicketRequest>,
    ) -> Result<Response<v1::TicketReply>, Status> {
        let permit = permit(&request, ConsoleOpen)?;
        let secret = self
            .services
            .tokens
            .create_ticket(&permit.principal().token_id)
            .await?;
        Ok(Response::new(v1::TicketReply { secret }))
    }

    async fn redeem_ticket(
        &self,
        request: Request<v1::TicketRequest>,
    ) -> Result<Response<v1::TicketReply>, Status> {
        let permit = permit(&request, ConsoleOpen)?;
        let secret = self
            .services
            .tokens
            .redeem_ticket(&permit.principal().token_id)
            .await?;
        Ok(Response::new(v1::TicketReply { secret }))
    }

    async fn who_am_i(
        &self,
        request: Request<v1::WhoAmIRequest>,
    ) -> Result<Response<v1::WhoAmIReply>, Status> {
        let permit = permit(&request, ProfileRead)?;
        let principal = permit.principal();
        let record = self.services.tokens.record(&principal.token_id).await?;
        let actions = Action::ALL.iter().filter_map(|action| {
            let reach = match ceiling(principal, *action).ok()? {
                Scope::Own => "own",
                Scope::Any => "any",
            };
            Some((action.to_string(), reach.to_owned()))
        });
        let console = &self.services.console;
        Ok(Response::new(v1::WhoAmIReply {
            teams: principal.teams.clone(),
            actions: actions.collect(),
            expires_unix_ms: record.expires_unix_ms,
            is_for_console: record.parent.is_some(),
            console_url: console
                .enabled
                .then(|| console.url.clone().map(String::from).unwrap_or_default()),
            user: principal.user.clone(),
            roles: principal.roles.iter().map(ToString::to_string).collect(),
            token_id: principal.token_id.clone(),
        }))
    }
}

/// Writes the backup. The cluster's keys are copied first, what they wrap later: a rotation in between would leave sessions
/// in the copy that no key in it opens.
async fn back_up(
    services: &Services,
    wanted: &v1::BackupRequest,
    pieces: mpsc::Sender<Bytes>,
) -> Result<BackupLink, Refusal> {
    let keys = services.journal.cluster_keys();
    let is_audited = services.journal.is_audited();
    if is_audited {
        keys.data_keys().await?;
    }
    let ring = keys.refresh().await?;
    let versions = ring.versions();
    let (cluster, key) = (&services.coordinator, ring.master().id());
    let scope = aiex_coordinator::BackupScope {
        chain: wanted.chained.then_some(&wanted.after),
        allows_incomplete: wanted.allow_incomplete,
        dropped_keys: versions.first().map_or(0, |oldest| oldest.version - 1),
    };
    let link = cluster.back_up(key, scope, pieces).await?;
    let ids = |versions: Vec<KeyVersion>| versions.into_iter().map(|key| key.id);
    match ids(versions).eq(ids(keys.refresh().await?.versions()))
        && is_audited == services.journal.is_audited()
    {
        true => Ok(link),
        false => Err(Refusal::new(
            ErrorCode::Conflict,
            "the cluster's key was rotated, or its feature level raised, during the backup",
            "run the backup again",
        )),
    }
}

fn role_from_wire(name: &str) -> Result<AccessRole, Refusal> {
    name.parse().map_err(|error: aiex_security::Error| {
        let known: Vec<&str> = AccessRole::ALL.iter().map(|role| role.name()).collect();
        Refusal::invalid(error.to_string(), format!("roles: {}", known.join(", ")))
    })
}

fn token_to_wire(record: TokenRecord) -> v1::TokenInfo {
    // Clients show a login that was replaced as expired at that moment.
    let replaced_unix_ms = record.replaced_unix_ms().unwrap_or(i64::MAX);
    v1::TokenInfo {
        token_id: record.token_id,
        user: record.user,
        roles: record.roles.iter().map(ToString::to_string).collect(),
        scopes: record.scopes,
        label: record.label,
        created_unix_ms: record.created_unix_ms,
        expires_unix_ms: record.expires_unix_ms.min(replaced_unix_ms),
        revoked: record.revoked,
        frees_name: record.sign_on.as_ref().is_some_and(|it| it.frees_name),
        renewable_until_unix_ms: record.sign_on.map_or(0, |it| it.ends_unix_ms),
    }
}
