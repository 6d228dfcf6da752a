//! Elixir source, understood without running it. Pure: text in, facts out.
//!
//! The facade over the crates beside it, for those who need most of them; only they know tree-sitter.

pub mod dependencies;
mod merge_excerpt;

pub use aiex_explanation::{
    Evidence, Explanation, Fact, Section, explain, offline_answer, render_markdown,
};
pub use aiex_findings as findings;
pub use aiex_generation::{Error as GenerationError, module_gen, project_gen};
pub use aiex_graph::mix_file::{
    MIX_FILE, MixFile, PathDependency, applications, mix_file_above, outside_dependencies,
    read_mix_file,
};
pub use aiex_graph::reference_check::{CheckLimit, Unfounded, unfounded};
pub use aiex_graph::{
    CodeGraph, Edge, FunctionName, GeneratedFunction, RecordedFunction, Resolution,
    TRACED_CALLS_PATH, Target, TestReach, TracedCall, TracedCalls, TracedFile, Unresolved, metrics,
    read_trace, similarity,
};
pub use aiex_reading::module_facts::{
    Alias, Attribute, Call, CallForm, Directive, FileAnalysis, ModuleForm, ModuleInfo,
    QuotedDirective, StructField, TypeDef, is_analysed,
};
pub use aiex_reading::{analyze_file, otp};
pub use aiex_refactorings as refactor;
pub use aiex_syntax::chunk::{Chunk, ChunkKind, Doc, FunctionKind, ParserUsed, Span};
pub use aiex_syntax::chunk_splitting::parts;
pub use aiex_syntax::source_provider::{SourceText, is_document};
pub use aiex_syntax::{MAX_PARSED_BYTES, SyntaxError, SyntaxTree, parse, syntax_errors};
pub use aiex_testing::{self as test_gen, measurement, mutation};
pub use merge_excerpt::merge_definitions;
