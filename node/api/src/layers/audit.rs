//! An audit record for every request to the client port. Stands outermost, so that a new route cannot lack one.

use super::trace::code_of;
use crate::http::{is_grpc, turns};
use aiex_audit::OK;
use aiex_governance::call_audit::{CallAuditor, DENIED, outcome_of_code, serve};
use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use std::borrow::Cow;
use std::net::SocketAddr;
use std::sync::Arc;
use tonic::Status;

pub(crate) async fn audit(
    State(auditor): State<Arc<CallAuditor>>,
    request: Request,
    next: Next,
) -> Response {
    let speaks_grpc = is_grpc(request.headers());
    let origin = (
        request.uri().clone(),
        request.extensions().get().map(SocketAddr::ip),
    );
    match serve(auditor, origin, next.run(request), outcome).await {
        Ok(response) => response,
        Err(refusal) if speaks_grpc => Status::from(refusal).into_http(),
        Err(refusal) => (turns::status(refusal.code), refusal.message).into_response(),
    }
}

fn outcome(response: &Response) -> Cow<'static, str> {
    match (code_of(response.headers()), response.status().as_u16()) {
        (_, 403) => DENIED.into(),
        (Some(code), _) => outcome_of_code(code).into(),
        (_, 200..=399) => OK.into(),
        (_, 401) => "unauthenticated".into(),
        (_, status) => format!("http_{status}").into(),
    }
}
