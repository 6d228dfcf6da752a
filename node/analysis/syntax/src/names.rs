//! Names as Elixir treats them: reserved words, its own modules, and the path that a module's name gives.

/// Words that name nothing.
const RESERVED: [&str; 15] = [
    "after", "and", "catch", "do", "else", "end", "false", "fn", "in", "nil", "not", "or",
    "rescue", "true", "when",
];

/// The top-level modules of Elixir, also of releases later than the oldest supported one; sorted.
const MODULES: &str = "\
Access Agent Application ArgumentError ArithmeticError Atom BadArityError BadBooleanError BadFunctionError \
BadMapError BadStructError Base Behaviour Bitwise Calendar CaseClauseError Code Collectable CompileError \
CondClauseError Config Date DateTime Dict Duration DynamicSupervisor EEx Enum Enumerable ErlangError ExUnit \
Exception File Float Function FunctionClauseError GenEvent GenServer HashDict HashSet IEx IO Inspect Integer \
JSON Kernel KeyError Keyword List Logger Macro Map MapSet MatchError Mix Module NaiveDateTime Node OptionParser \
PartitionSupervisor Path Port Process Protocol Range Record Regex Registry RuntimeError Set Stream String \
StringIO Supervisor SyntaxError System SystemLimitError Task Time TokenMissingError TryClauseError Tuple URI \
UndefinedFunctionError UnicodeConversionError Version WithClauseError";

/// Whether a module of this name comes with Elixir, so that a project must not define it anew.
pub fn is_standard(name: &str) -> bool {
    MODULES.split(' ').any(|module| module == name)
}

/// Whether a name is a word of the language, and so no name of a variable.
pub fn is_reserved(name: &str) -> bool {
    RESERVED.contains(&name)
}

/// Gives the path of a module name as `Macro.underscore/1` does: `Shop.HTTPClient` → `shop/http_client`.
pub fn underscore(module: &str) -> String {
    module
        .split('.')
        .map(underscore_segment)
        .collect::<Vec<_>>()
        .join("/")
}

fn underscore_segment(segment: &str) -> String {
    let chars: Vec<char> = segment.chars().collect();
    let mut out = String::with_capacity(segment.len() + 4);
    let mut previous: Option<char> = None;
    for (at, &c) in chars.iter().enumerate() {
        if let Some(before) = previous
            && c.is_ascii_uppercase()
        {
            let next = chars.get(at + 1);
            let starts_word =
                next.is_some_and(|n| !n.is_ascii_uppercase() && !n.is_ascii_digit() && *n != '_');
            let after_lower = !before.is_ascii_uppercase() && before != '_';
            if starts_word || after_lower {
                out.push('_');
            }
        }
        out.push(c.to_ascii_lowercase());
        previous = Some(c);
    }
    out
}
