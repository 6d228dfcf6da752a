//! The three ways in: a link's ticket, the company's identity provider, a pasted token. Each ends with an ordinary token in
//! a cookie.

use crate::html::{format::now_ms, layout, markdown::is_web_link};
use crate::problem::{Fetched, PageError};
use crate::routes::PageUrl;
use crate::viewer::Viewer;
use aiex_contract::ErrorCode;
use aiex_proto::v1;
use axum::response::{AppendHeaders, Html, IntoResponse, Redirect, Response};
use http::HeaderMap;
use http::header::{COOKIE, SET_COOKIE};
use maud::html;

pub(crate) const TOKEN_COOKIE: &str = "__Host-aiex";
pub(crate) const RENEWAL_COOKIE: &str = "__Host-aiex-renewal";
const COOKIE_S: u32 = 12 * 3600;
/// A token that lives longer was just renewed by another tab.
const RENEW_WITHIN_MS: i64 = 120_000;

pub(crate) fn cookie(headers: &HeaderMap, name: &str) -> String {
    let mut pairs = headers
        .get_all(COOKIE)
        .iter()
        .flat_map(|it| it.as_bytes().split(|byte| *byte == b';'));
    let value = pairs.find_map(|it| {
        std::str::from_utf8(it)
            .ok()?
            .trim()
            .strip_prefix(name)?
            .strip_prefix('=')
    });
    value.unwrap_or_default().to_owned()
}

/// The sign-in page in the place of the page `next`. `unsent` is the text of a refused form.
pub(crate) fn refused(viewer: &Viewer, next: &str, error: &PageError, unsent: &str) -> Response {
    (
        error.status(),
        page(
            viewer,
            next,
            Some(error).filter(|_| !viewer.token.is_empty()),
            unsent,
        ),
    )
        .into_response()
}

pub(crate) fn page(
    viewer: &Viewer,
    next: &str,
    error: Option<&PageError>,
    unsent: &str,
) -> Html<String> {
    let body = html! {
        @if let Some(error) = error { div.notice role="alert" { (error.explained()) } }
        @if !unsent.is_empty() {
            p id="unsent" { "Your text was not sent. Copy it before you sign in:" }
            pre.text { (unsent) }
        }
        @if !viewer.renewal.is_empty() {
            form id="renew" method="post" action="/console/renew" {
                input type="hidden" name="next" value=(next);
                button.primary type="submit" { "Continue your login" }
            }
        }
        @if viewer.node.has_sign_on {
            form method="post" action="/console/sign-on" {
                input type="hidden" name="next" value=(next);
                button.primary type="submit" { "Sign in with your company account" }
            }
        }
        p { "In a terminal, run " code { "aiex open console" } "." }
        noscript { p.faint { "Its link needs JavaScript." } }
        form.stack id="paste" method="post" action="/console/sign-in" {
            input type="hidden" name="next" value=(next);
            label { "Or paste a token" input type="password" name="token" autocomplete="current-password" required; }
            button type="submit" { "Sign in" }
        }
    };
    layout::bare("Sign in", &body)
}

/// `None` for a form that is about something else.
pub(crate) async fn post(viewer: &mut Viewer, form: &PageUrl) -> Option<Response> {
    let is_ours = |it: &&str| {
        it.starts_with("/console/")
            && !it.contains("..")
            && it.bytes().all(|byte| byte.is_ascii_graphic())
    };
    let next = Some(form.get("next")).filter(is_ours).unwrap_or("/console");
    let done = match form.segments()[..] {
        ["sign-in"] => paste(viewer, form.get("token")).await,
        ["enter"] => redeem(viewer, form.get("token")).await,
        ["sign-on"] => match sign_on(viewer, form).await {
            Ok(Some(waiting)) => return Some(waiting.into_response()),
            done => done.map(drop),
        },
        ["renew"] => renew(viewer).await,
        ["sign-out"] => sign_out(viewer).await,
        _ => return None,
    };
    let cookies = AppendHeaders(
        [
            (TOKEN_COOKIE, &viewer.token),
            (RENEWAL_COOKIE, &viewer.renewal),
        ]
        .map(|(name, value)| {
            let age = if value.is_empty() { 0 } else { COOKIE_S };
            (
                SET_COOKIE,
                format!("{name}={value}; Max-Age={age}; Path=/; Secure; HttpOnly; SameSite=Lax"),
            )
        }),
    );
    Some(match done {
        Ok(()) => (cookies, Redirect::to(next)).into_response(),
        Err(error) => (
            error.status(),
            cookies,
            page(viewer, next, Some(&error), ""),
        )
            .into_response(),
    })
}

async fn paste(viewer: &mut Viewer, token: &str) -> Fetched<()> {
    let before = std::mem::replace(
        &mut viewer.token,
        token.trim_start_matches('\u{feff}').to_owned(),
    );
    viewer
        .identify()
        .await
        .inspect_err(|_| viewer.token = before)?;
    viewer.renewal.clear();
    Ok(())
}

async fn redeem(viewer: &mut Viewer, ticket: &str) -> Fetched<()> {
    let before = std::mem::replace(&mut viewer.token, ticket.to_owned());
    let redeemed = viewer.redeem_ticket(v1::TicketRequest {}).await;
    viewer.token = before;
    let token = redeemed.map_err(|error| match error.code {
        ErrorCode::Unavailable => error,
        _ => PageError::new(
            ErrorCode::Unauthenticated,
            "this link has expired or was already used",
            "",
        ),
    });
    paste(viewer, &token?.secret).await
}

/// The device flow; returns a page while the person has not finished it.
async fn sign_on(viewer: &mut Viewer, form: &PageUrl) -> Fetched<Option<Html<String>>> {
    let [mut ticket, mut url, mut code, next] =
        ["ticket", "url", "code", "next"].map(|it| form.get(it).to_owned());
    let is_new = ticket.is_empty();
    if is_new {
        v1::BeginSignOnReply {
            ticket,
            url,
            code,
            ..
        } = viewer.begin_sign_on(Default::default()).await?;
    } else if let Some(login) = viewer
        .finish_sign_on(v1::FinishSignOnRequest {
            ticket: ticket.clone(),
            code: String::new(),
        })
        .await?
        .login
    {
        (viewer.token, viewer.renewal) = (login.token, login.renewal);
        return Ok(None);
    }
    let body = html! {
        @if !is_new { p.notice role="alert" { "Your identity provider has not confirmed the sign-in yet." } }
        p {
            a href=[is_web_link(&url).then_some(&url)] target="_blank" rel="noreferrer" { "Open your identity provider" }
            " and confirm the code " code { (code) } ". Then come back to this tab."
        }
        form method="post" action="/console/sign-on" {
            @for (name, value) in [("ticket", &ticket), ("url", &url), ("code", &code), ("next", &next)] {
                input type="hidden" name=(name) value=(value);
            }
            button.primary type="submit" { "I have signed in" }
        }
    };
    Ok(Some(layout::bare("Sign in", &body)))
}

async fn renew(viewer: &mut Viewer) -> Fetched<()> {
    if viewer.identify().await.is_ok() && viewer.me.expires_unix_ms - now_ms() > RENEW_WITHIN_MS {
        return Ok(());
    }
    let renewed = viewer
        .renew_sign_on(v1::RenewSignOnRequest {
            renewal: viewer.renewal.clone(),
        })
        .await;
    let login = renewed.inspect_err(|error| {
        if error.code == ErrorCode::Unauthenticated {
            viewer.renewal.clear();
        }
    })?;
    viewer.renewal = login.renewal;
    if login.token.is_empty() {
        return Err(PageError::new(
            ErrorCode::Unavailable,
            &login.failure,
            "try again",
        ));
    }
    viewer.token = login.token;
    Ok(())
}

/// Revokes a token that was made for this browser. A pasted one is only forgotten.
async fn sign_out(viewer: &mut Viewer) -> Fetched<()> {
    let renewal = std::mem::take(&mut viewer.renewal);
    let mut ended = Ok(());
    if viewer.identify().await.is_ok() && (viewer.me.is_for_console || !renewal.is_empty()) {
        ended = viewer
            .revoke_token(v1::RevokeTokenRequest {
                token_id: viewer.me.token_id.clone(),
            })
            .await
            .map(drop);
    }
    viewer.token.clear();
    if !renewal.is_empty() {
        viewer
            .revoke_renewal(v1::RevokeRenewalRequest { renewal })
            .await?;
    }
    ended
}
