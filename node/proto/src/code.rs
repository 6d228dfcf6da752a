//! How an error travels: its code in the gRPC trailer [`CODE_HEADER`], its hint in [`HINT_HEADER`].

pub use aiex_contract::ErrorCode;

/// Metadata key that carries [`ErrorCode::as_str`].
pub const CODE_HEADER: &str = "aiex-code";
/// Metadata key that carries the hint for the person, percent-encoded UTF-8.
pub const HINT_HEADER: &str = "aiex-hint-bin";

/// The status that a code has over plain HTTP.
pub const fn http_status(code: ErrorCode) -> u16 {
    match code {
        ErrorCode::InvalidArgument => 400,
        ErrorCode::Unauthenticated => 401,
        ErrorCode::PermissionDenied | ErrorCode::ApprovalDenied => 403,
        ErrorCode::NotFound => 404,
        ErrorCode::Conflict => 409,
        ErrorCode::VerificationFailed => 422,
        ErrorCode::LimitReached | ErrorCode::BudgetReached => 429,
        ErrorCode::ProviderFailed => 502,
        ErrorCode::Unavailable => 503,
        ErrorCode::Internal => 500,
    }
}

/// Metadata key of an overloaded node's refusal: the milliseconds to wait, under the name that gRPC clients know.
pub const RETRY_AFTER_HEADER: &str = "grpc-retry-pushback-ms";

/// Metadata key of a call that a running turn needs, which an overloaded node refuses last.
pub const RUNNING_TURN_HEADER: &str = "aiex-running-turn";
