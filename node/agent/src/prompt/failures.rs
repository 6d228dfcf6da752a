//! Why no prompt could be made, as the failure of its model call.

use crate::session_actor::ModelFailure;
use aiex_session::ErrorCode;

pub(crate) fn template_failure(error: aiex_llm::Error) -> ModelFailure {
    ModelFailure {
        code: ErrorCode::Internal,
        message: error.message,
        hint: error.hint,
        retryable: false,
    }
}

pub(crate) fn refused(message: String, hint: String) -> ModelFailure {
    ModelFailure {
        code: ErrorCode::InvalidArgument,
        message,
        hint,
        retryable: false,
    }
}

pub(super) fn context_failure(error: aiex_context::Error) -> ModelFailure {
    use aiex_context::Error as E;
    let code = match &error {
        E::UnknownWorkspace { .. } => ErrorCode::NotFound,
        E::BudgetTooSmall { .. }
        | E::ContentTooLarge { .. }
        | E::TooManyFiles { .. }
        | E::Full { .. } => ErrorCode::LimitReached,
        E::ContentMissing { .. } | E::HashMismatch | E::PathRefused { .. } | E::NoPrompt { .. } => {
            ErrorCode::InvalidArgument
        }
        E::Tokenizer | E::File { .. } | E::Indexing { .. } => ErrorCode::Internal,
    };
    ModelFailure {
        code,
        message: error.to_string(),
        hint: error.hint().to_owned(),
        retryable: false,
    }
}
