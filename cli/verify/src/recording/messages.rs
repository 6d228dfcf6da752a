//! The messages in which `Aiex.Recorder` says what each part of a run has used.
//!
//! Modules are named by their atoms, functions as `NAME/ARITY`, and files by their absolute paths.

use serde::{Deserialize, de::IgnoredAny};

/// One line of the result `parts`.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum PartLine {
    Part {
        stage: usize,
        is_compile: bool,
        /// This is empty for what all files depend on.
        file: String,
    },
    End {
        has_native_code: bool,
    },
}

/// Something that a part has used. An unknown kind makes the whole recording unreadable, so that no input is missed.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Used {
    /// A function of a module has run.
    Ran(String, String),
    /// A function has run in a shared server to which the part sent nothing.
    Beside(String, String),
    /// The part asked whether a module exports a function.
    Exported(String, String),
    /// The part asked about the exports of a module, but not by a function's name.
    Exports(String),
    Docs(String),
    Module(String),
    Exists(String),
    /// The part listed the modules of an application.
    Modules(IgnoredAny),
    File(String),
    Directory(String),
    /// The part called a module that this test file defines.
    Defined(String),
    /// The part started a program, whose reads are not seen.
    Unseen(IgnoredAny),
    /// The part left a store of this kind changed.
    Kept(String),
}
