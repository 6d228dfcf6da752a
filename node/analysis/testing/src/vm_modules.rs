//! The modules of `cli/verify/vm` with which generated scripts run tests, count lines and print results.
//!
//! Aiex has loaded them into the project's VM already. But a node writes the script, and an older program or the plain
//! `mix test` may run it. So a script carries their source, and compiles it only in a VM that lacks them.

macro_rules! unless_loaded {
    ($module:literal, $file:literal) => {
        concat!(
            "if not Code.ensure_loaded?(",
            $module,
            ") do\n",
            include_str!(concat!("../../../../cli/verify/vm/lib/aiex/", $file)),
            "end\n"
        )
    };
}

/// Elixir source that has to come first in a script.
pub(crate) const VM_MODULES: &str = concat!(
    unless_loaded!("Aiex.Message.JSON", "message/json.ex"),
    unless_loaded!("Aiex.LineCoverage", "line_coverage.ex"),
    unless_loaded!("Aiex.NestedRun", "nested_run.ex"),
);
