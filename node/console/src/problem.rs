//! Why a page or a card has nothing to show, and what to do.

use crate::html::format::sentence;
use aiex_proto::code::{CODE_HEADER, ErrorCode, HINT_HEADER};
use http::StatusCode;
use maud::{Markup, html};

pub(crate) type Fetched<T> = Result<T, PageError>;

#[derive(Debug, Clone)]
pub(crate) struct PageError {
    pub(crate) code: ErrorCode,
    message: String,
    hint: String,
}

impl PageError {
    pub(crate) fn new(code: ErrorCode, message: &str, hint: &str) -> Self {
        Self {
            code,
            message: message.to_owned(),
            hint: hint.to_owned(),
        }
    }

    pub(crate) fn not_found() -> Self {
        Self::new(
            ErrorCode::NotFound,
            "there is no such page",
            "choose one from the menu",
        )
    }

    pub(crate) fn invalid(message: &str) -> Self {
        Self::new(
            ErrorCode::InvalidArgument,
            message,
            "go back and correct your input",
        )
    }

    pub(crate) fn status(&self) -> StatusCode {
        StatusCode::from_u16(aiex_proto::code::http_status(self.code))
            .unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
    }

    pub(crate) fn title(&self) -> &'static str {
        match self.status() {
            StatusCode::FORBIDDEN => "Not allowed",
            StatusCode::NOT_FOUND => "Not found",
            StatusCode::SERVICE_UNAVAILABLE => "Not available now",
            _ => "That did not work",
        }
    }

    pub(crate) fn explained(&self) -> Markup {
        html! {
            p { (sentence(&self.message)) "." }
            // that hint is about the terminal's variables
            @if self.code != ErrorCode::Unauthenticated { p.faint { (sentence(&self.hint)) } }
        }
    }
}

impl From<tonic::Status> for PageError {
    fn from(status: tonic::Status) -> Self {
        let code = status
            .metadata()
            .get(CODE_HEADER)
            .and_then(|it| ErrorCode::parse(it.to_str().ok()?));
        let hint = status
            .metadata()
            .get_bin(HINT_HEADER)
            .and_then(|it| it.to_bytes().ok());
        Self::new(
            code.unwrap_or(ErrorCode::Internal),
            status.message(),
            &String::from_utf8_lossy(&hint.unwrap_or_default()),
        )
    }
}
