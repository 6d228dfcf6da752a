//! `aiex login`, `aiex logout` and `aiex show token`.

pub(super) mod browser_callback;

use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::{Invocation, client_config};
use crate::output::printable;
use crate::stored_login::{LoginFile, ReplacedLogin, is_final};
use aiex_client::Client;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{
    BeginSignOnRequest, EndReplacedLoginRequest, ExchangeIdTokenRequest, FinishSignOnRequest,
    Login, RevokeRenewalRequest, RevokeTokenRequest, WhoAmIRequest,
};
use browser_callback::BrowserCallback;
use serde_json::json;
use std::io::Read as _;
use std::time::Duration;

const PATIENCE: Duration = Duration::from_secs(600);
/// What RFC 8628 adds to the interval when the provider says `slow_down`.
const SLOW_DOWN_S: u64 = 5;
/// Fits the largest message that a node accepts without a token.
const ID_TOKEN_BYTES_MAX: u64 = 30 << 10;

pub(super) fn login(
    invocation: &Invocation,
    device: bool,
    id_token_stdin: bool,
) -> Result<Exit, Error> {
    let (file, output) = (login_file(invocation)?, &invocation.output);
    let id_token = id_token_stdin.then(read_id_token).transpose()?;
    let login = invocation.block_on(async {
        let client = file.route(None)?.connect().await?;
        let flow = async {
            if let Some(id_token) = id_token {
                Ok(client
                    .exchange_id_token(ExchangeIdTokenRequest { id_token })
                    .await?)
            } else if device {
                on_device(invocation, &client).await
            } else {
                in_browser(invocation, &client).await
            }
        };
        let late = |_| {
            Error::refused(
                ErrorCode::Unauthenticated,
                "login timed out after ten minutes",
                "on a machine without a browser: aiex login --device",
            )
        };
        tokio::time::timeout(PATIENCE, flow).await.map_err(late)?
    })?;
    let replaced = file.save(&login)?;
    let notice = replaced.and_then(|replaced| end_replaced(invocation, &file, replaced));
    let Login {
        user, roles, team, ..
    } = &login;
    output.either(&json!({"user": user, "roles": roles, "team": team}), |_| {
        let team = if team.is_empty() {
            String::new()
        } else {
            format!(", team {team}")
        };
        printable(&format!("logged in as {user} ({}){team}", roles.join(", "))).into_owned()
    })?;
    if let Some(notice) = notice {
        output.warn(&printable(&notice));
    }
    if login.renewal.is_empty() && !id_token_stdin {
        output.warn(
            "this login cannot be renewed: the identity provider has to grant offline_access",
        );
    }
    if invocation.settings(None)?.token.is_some() {
        output.warn(
            "AIEX_TOKEN, or token in config.toml, is used instead of this login while it is set",
        );
    }
    Ok(Exit::Done)
}

pub(super) fn logout(invocation: &Invocation) -> Result<Exit, Error> {
    let file = login_file(invocation)?;
    let revoked = file
        .current()
        .transpose()
        .ok_or_else(no_login)?
        .and_then(|login| {
            invocation.block_on(async {
                let client = file.route(Some(&login.token))?.connect().await?;
                let token_id = client.who_am_i(WhoAmIRequest {}).await?.token_id;
                client.revoke_token(RevokeTokenRequest { token_id }).await?;
                Ok(())
            })
        });
    let renewal = file.remove()?;
    let failure = revoked.err().filter(|error| !is_final(error));
    if let Some(error) = &failure {
        invocation.output.warn(&printable(&format!(
            "the login was removed from this machine, but could not be revoked: {error}"
        )));
    }
    let at_provider = renewal.is_some_and(|it| revoke_at_provider(invocation, &file, it));
    let report = json!({"revoked": failure.is_none(), "revoked_at_provider": at_provider});
    invocation
        .output
        .either(&report, |_| "logged out".to_owned())?;
    Ok(Exit::Done)
}

pub(super) fn show_token(invocation: &Invocation) -> Result<Exit, Error> {
    let login = login_file(invocation)?.current()?.ok_or_else(no_login)?;
    invocation.output.either(
        &json!({"token": login.token, "expires_unix_ms": login.expires_unix_ms}),
        |_| login.token.clone(),
    )?;
    Ok(Exit::Done)
}

/// Ends the login that the new one has replaced. Returns a warning if it is still valid.
fn end_replaced(
    invocation: &Invocation,
    file: &LoginFile,
    replaced: ReplacedLogin,
) -> Option<String> {
    let request = EndReplacedLoginRequest {
        token: replaced.token,
        in_use: replaced.is_in_use,
    };
    let ended = invocation.block_on(async {
        let client = file.route(None)?.connect().await?;
        Ok(client.end_replaced_login(request).await?)
    });

    match ended {
        Ok(_) => replaced.is_in_use.then(|| {
            "another aiex on this machine still uses the earlier login, which ends when its present token expires".to_owned()
        }),
        // It had ended already.
        Err(error) if is_final(&error) => None,
        Err(error) => Some(format!(
            "the earlier login on this machine could not be ended: {error}; find it with `aiex list tokens`, and end it with `aiex revoke token ID`"
        )),
    }
}

/// Only warns on failure: the login is already gone from this machine.
fn revoke_at_provider(invocation: &Invocation, file: &LoginFile, renewal: String) -> bool {
    let revoked = invocation.block_on(async {
        let client = file.route(None)?.connect().await?;
        match client
            .revoke_renewal(RevokeRenewalRequest { renewal })
            .await
        {
            // An older node does not have this call.
            Err(error) if error.code == ErrorCode::InvalidArgument => Ok(false),
            reply => Ok(reply?.revoked),
        }
    });
    revoked.unwrap_or_else(|error| {
        invocation.output.warn(&printable(&format!(
            "the refresh token could not be revoked at the identity provider: {error}"
        )));
        false
    })
}

fn read_id_token() -> Result<String, Error> {
    let unusable = |reason: String| {
        Error::usage(
            format!("standard input contains no ID token: {reason}"),
            "pipe the token in: printenv ID_TOKEN | aiex login --id-token-stdin",
        )
    };
    let mut input = Vec::new();
    let read = std::io::stdin()
        .take(ID_TOKEN_BYTES_MAX + 1)
        .read_to_end(&mut input);
    if read.map_err(|error| unusable(error.to_string()))? as u64 > ID_TOKEN_BYTES_MAX {
        return Err(unusable(format!("it is above {ID_TOKEN_BYTES_MAX} bytes")));
    }
    aiex_secret::key(&input).map_err(|flaw| unusable(flaw.to_string()))
}

async fn in_browser(invocation: &Invocation, client: &Client) -> Result<Login, Error> {
    let begin = |port: u16| {
        client.begin_sign_on(BeginSignOnRequest {
            callback_port: port.into(),
        })
    };
    let mut callback = BrowserCallback::listen().await?;
    let mut begun = begin(callback.port).await?;
    let registered = &begun.callback_ports;
    if !registered.is_empty() && !registered.contains(&callback.port.into()) {
        callback = BrowserCallback::listen_on(registered).await?;
        begun = begin(callback.port).await?;
    }
    invocation.output.question(&format!(
        "sign on in a browser on this machine (elsewhere: --device):\n{}\n",
        printable(&begun.url)
    ));
    if invocation.environment.stdin_is_terminal && begun.url.starts_with("https://") {
        crate::browser::open(&begun.url);
    }
    let request = FinishSignOnRequest {
        code: callback.code(&begun.code).await?,
        ticket: begun.ticket,
    };
    client
        .finish_sign_on(request)
        .await?
        .login
        .ok_or_else(no_login)
}

async fn on_device(invocation: &Invocation, client: &Client) -> Result<Login, Error> {
    let begun = client.begin_sign_on(BeginSignOnRequest::default()).await?;
    invocation.output.question(&format!(
        "sign on in any browser, with the code {}:\n{}\n",
        printable(&begun.code),
        printable(&begun.url)
    ));
    let (request, mut poll_s) = (
        FinishSignOnRequest {
            ticket: begun.ticket,
            code: String::new(),
        },
        begun.poll_s.clamp(1, 60),
    );
    loop {
        tokio::time::sleep(Duration::from_secs(poll_s)).await;
        let reply = match client.finish_sign_on(request.clone()).await {
            Err(error) if error.retryable => continue,
            reply => reply?,
        };
        if let Some(login) = reply.login {
            return Ok(login);
        }
        poll_s += u64::from(reply.slow_down) * SLOW_DOWN_S;
    }
}

fn login_file(invocation: &Invocation) -> Result<LoginFile, Error> {
    let settings = invocation.settings(None)?;
    let endpoints = settings.endpoints()?.ok_or_else(|| {
        Error::usage(
            "no cluster is configured, and the private node needs no login",
            "set AIEX_ENDPOINT, or endpoint in config.toml",
        )
    })?;
    Ok(LoginFile::new(
        &invocation.environment,
        endpoints,
        client_config(&settings)?,
    ))
}

fn no_login() -> Error {
    Error::refused(
        ErrorCode::Unauthenticated,
        "you are not logged in to this cluster",
        "log in with: aiex login",
    )
}
