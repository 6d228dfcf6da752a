//! The compiler's warnings: which of them a change brought, and which break at run time.

use std::{collections::HashMap, path::Path};

use aiex_sandbox::output_sanitizing::clip;

/// Longest message of one warning, in bytes.
const MESSAGE_BYTES_MAX: usize = 400;
/// What the compiler says of calls that lead nowhere. A local one does not compile at all.
pub const LEADS_NOWHERE: [&str; 3] = [
    " is undefined or private",
    " is undefined (module ",
    "you must require ",
];

/// How the type checker begins what always raises, and Phoenix a `~p` that no route matches. A clause that never matches
/// is no such thing, nor a struct update without a pattern.
const RAISES: [&str; 19] = [
    "unknown key ",
    "incompatible types given ",
    "incompatible value given ",
    "incompatible types in ",
    "expected a map or struct when accessing ",
    "expected a map within map update",
    "expected a map with key ",
    "expected a module (an atom) when invoking ",
    "expected a tuple with at least ",
    "expected a non-negative integer as index ",
    "expected an integer in binary size",
    "expected an atom as struct name",
    "expected the right side of <- in a binary generator ",
    "expected the body of a for-comprehension ",
    "expected \"after\" timeout ",
    "the following pattern will never match",
    "the following pattern is incompatible ",
    "no route path for ",
    // of `Aiex.Compile`
    "does not compile: ",
];

/// What it says of callbacks that are missing, and of functions that are no callbacks though they say so.
const UNKEPT: [&str; 7] = [
    " required by behaviour ",
    " required by protocol ",
    " but no behaviour specifies such callback",
    " but no behaviour was declared",
    " but this behaviour was not declared",
    " does not exist (in module ",
    " is not a behaviour (in module ",
];
/// The end of the one among them after which the compiler writes the callback itself: `init/1` of a `GenServer`.
const WRITTEN_BY_COMPILER: &str = ").";

/// Words of the warnings that are known to say nothing about what the code does when it runs.
const HARMLESS: [&str; 4] = [
    "unused",
    "deprecated",
    "never used",
    "should be grouped together",
];

/// One warning.
#[derive(Debug, Clone, PartialEq, Eq, serde::Deserialize)]
pub struct CompilerWarning {
    /// Relative to the workspace.
    pub file: String,
    pub line: usize,
    pub message: String,
}

impl CompilerWarning {
    /// Makes the file of a warning from the VM relative to `root`, and cuts a long message.
    pub(crate) fn shorten(&mut self, root: &Path) {
        if let Ok(inside) = Path::new(&self.file).strip_prefix(root) {
            self.file = inside.to_string_lossy().into_owned();
        }
        self.message = clip(std::mem::take(&mut self.message), MESSAGE_BYTES_MAX);
    }

    /// Says whether the code it is about fails when it runs.
    pub fn breaks(&self) -> bool {
        self.leads_nowhere() || self.unkept().is_some() || self.raises()
    }

    /// Returns true unless the warning is known to be harmless. Each release of Elixir words some warnings in a new way.
    pub fn may_break(&self) -> bool {
        self.breaks() || !HARMLESS.iter().any(|words| self.message.contains(words))
    }

    /// The module of a call, if there is none of that name.
    pub fn missing_module(&self) -> Option<&str> {
        self.message
            .split_once(" is undefined (module ")?
            .1
            .split(' ')
            .next()
    }

    fn leads_nowhere(&self) -> bool {
        LEADS_NOWHERE.iter().any(|said| self.message.contains(said))
    }

    fn raises(&self) -> bool {
        let is_of_function =
            self.message.starts_with("expected a ") && self.message.contains("-arity function on ");
        is_of_function || RAISES.iter().any(|said| self.message.starts_with(said))
    }

    /// What a behaviour asks for and does not get.
    fn unkept(&self) -> Option<&'static str> {
        let said = UNKEPT.into_iter().find(|said| self.message.contains(said));
        said.filter(|_| !self.message.ends_with(WRITTEN_BY_COMPILER))
    }

    /// The message without what changes when lines move.
    fn text(&self) -> String {
        if self.breaks() {
            return self.message.clone();
        }
        self.message.replace(|c: char| c.is_ascii_digit(), "")
    }

    /// The function that is not there, without its module, which may have another name now; else the text. Callbacks
    /// are renamed in the behaviour, too, so of them only the number counts.
    fn subject(&self) -> String {
        if let Some(said) = self.unkept() {
            return said.to_owned();
        }
        if self.raises() {
            // the rest quotes code, in which a refactoring may have changed names
            return self.message.split(' ').take(2).collect();
        }
        let called = self.message.split(' ').next().unwrap_or_default();
        match called.rsplit_once('.') {
            Some((_, function)) if self.breaks() => function.to_owned(),
            _ => self.text(),
        }
    }
}

/// Reads lines of file, line number and message, with tabs between; files come out relative to `root`.
pub fn read(lines: &str, root: &Path) -> Vec<CompilerWarning> {
    let warning = |line: &str| {
        let mut fields = line.splitn(3, '\t');
        let file = Path::new(fields.next()?);
        let number = fields.next()?.parse().ok()?;
        Some(CompilerWarning {
            file: file.strip_prefix(root).unwrap_or(file).to_str()?.to_owned(),
            line: number,
            message: clip(fields.next()?.to_owned(), MESSAGE_BYTES_MAX),
        })
    };
    lines.lines().filter_map(warning).collect()
}

/// Writes what [`read`] reads.
pub fn write(warnings: &[CompilerWarning]) -> String {
    let line = |it: &CompilerWarning| format!("{}\t{}\t{}\n", it.file, it.line, it.message);
    warnings.iter().map(line).collect()
}

/// One line for each, for people.
pub fn list(warnings: &[CompilerWarning]) -> String {
    let line = |it: &CompilerWarning| format!("{}:{}: {}", it.file, it.line, it.message);
    warnings.iter().map(line).collect::<Vec<_>>().join("\n")
}

/// The warnings that were not there before, wherever their lines, files and modules went since.
pub fn new_since(before: &[CompilerWarning], after: &[CompilerWarning]) -> Vec<CompilerWarning> {
    let (mut before, mut after) = (before.iter().collect(), after.iter().collect());
    cancel(&mut before, &mut after, |it| {
        format!("{}\t{}", it.file, it.text())
    });
    cancel(&mut before, &mut after, CompilerWarning::subject);
    after.into_iter().cloned().collect()
}

/// Takes out of both lists what has the same name in each, one for one.
fn cancel<'w>(
    before: &mut Vec<&'w CompilerWarning>,
    after: &mut Vec<&'w CompilerWarning>,
    name: impl Fn(&CompilerWarning) -> String,
) {
    let count = |list: &[&CompilerWarning]| {
        let mut counts: HashMap<String, usize> = HashMap::new();
        for warning in list {
            *counts.entry(name(warning)).or_default() += 1;
        }
        counts
    };
    let had = count(before);
    let mut both = count(after);
    for (name, number) in &mut both {
        *number = (*number).min(had.get(name).copied().unwrap_or(0));
    }
    for list in [before, after] {
        let mut left = both.clone();
        list.retain(|warning| match left.get_mut(&name(warning)) {
            Some(number) if *number > 0 => {
                *number -= 1;
                false
            }
            _ => true,
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn new(before: &str, after: &str) -> String {
        let root = Path::new("/shop");
        list(&new_since(&read(before, root), &read(after, root)))
    }

    #[test]
    fn only_what_was_not_there_is_new() {
        const OLD: &str = "/shop/lib/a.ex\t3\tX.run/1 is undefined (module X is not available)\n";
        let unused = |line: usize| format!("/shop/lib/a.ex\t{line}\tvariable \"x\" is unused\n");
        let clause = |line: usize| {
            format!("/shop/lib/a.ex\t9\ta previous clause at line {line} always matches\n")
        };
        for (before, after, expected) in [
            (OLD, OLD.replace("\t3", "\t30"), ""),
            (OLD, OLD.replace("lib/a.ex", "lib/b.ex"), ""),
            (OLD, OLD.replace('X', "Y"), ""),
            (&clause(2), clause(5), ""),
            ("", unused(4), "lib/a.ex:4: variable \"x\" is unused"),
            // the one in the other file is the new one, whichever is said first
            (
                &unused(4),
                format!("/shop/lib/0.ex\t1\tvariable \"x\" is unused\n{}", unused(7)),
                "lib/0.ex:1: variable \"x\" is unused",
            ),
            (
                "/shop/lib/a.ex\t1\tfunction work/1 required by behaviour Job is not implemented (in module A)\n",
                "/shop/lib/a.ex\t1\tfunction run/1 required by behaviour Task is not implemented (in module B)\n".to_owned(),
                "",
            ),
            (
                OLD,
                format!("{OLD}/shop/lib/a.ex\t5\tA.plus/2 is undefined or private\n"),
                "lib/a.ex:5: A.plus/2 is undefined or private",
            ),
        ] {
            assert_eq!(new(before, &after), expected, "{before} -> {after}");
        }
    }

    #[test]
    fn knows_what_breaks_and_reads_what_it_writes() {
        for (message, breaks) in [
            (
                "Enum.mapp/2 is undefined or private. Did you mean: * map/2",
                true,
            ),
            (
                "X.a/0 is undefined (module X is not available or is yet to be defined)",
                true,
            ),
            (
                "you must require Logger before invoking the macro Logger.info/1",
                true,
            ),
            (
                "function work/1 required by behaviour Job is not implemented (in module Mail)",
                true,
            ),
            (
                "got \"@impl true\" for function pause/1 but no behaviour specifies such callback. The known callbacks are: * Job.work/1 (function)",
                true,
            ),
            (
                "function init/1 required by behaviour GenServer is not implemented (in module Mail).",
                false,
            ),
            ("variable \"x\" is unused", false),
            ("Old.run/0 is deprecated. Use New.run/0", false),
        ] {
            let warning = CompilerWarning {
                file: "lib/a.ex".into(),
                line: 1,
                message: message.into(),
            };
            assert_eq!(warning.breaks(), breaks, "{message}");
            let written = write(std::slice::from_ref(&warning));
            assert_eq!(read(&written, Path::new("/shop")), [warning]);
        }
    }
}
