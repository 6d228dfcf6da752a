//! What a `git` command needs, as far as its words say. Whatever is not known here needs the person's own Git.

/// They work with a read-only `.git`.
const READERS: &str = "apply archive blame bundle cat-file check-attr check-ignore cherry clean count-objects describe diff \
    diff-files diff-index diff-tree for-each-ref format-patch fsck grep hash-object help init log ls-files ls-tree merge-base \
    merge-file name-rev range-diff rev-list rev-parse shortlog show show-branch show-ref status var version whatchanged";
/// Without these words, and with a name, the commands that also list things change them.
const LISTING: &str =
    "-l --list --contains --merged --no-merged --points-at --get --get-all --get-regexp";
/// Options that start no program and write no file of the caller's choice.
const HARMLESS: [(&str, &str); 12] = [
    ("add", "-A --all -u --update -N --intent-to-add -v"),
    ("rm", "-r -f -rf --cached"),
    (
        "restore",
        "--staged -S --worktree -W --source --ours --theirs",
    ),
    ("reset", "--soft --mixed --hard --keep"),
    (
        "stash",
        "-m --message -u --include-untracked --keep-index --staged --index",
    ),
    (
        "commit",
        "-m --message -a --all -am --amend --no-edit --allow-empty --fixup",
    ),
    (
        "merge",
        "-m --no-ff --ff-only --no-edit --no-commit --squash --continue --abort",
    ),
    ("rebase", "--onto --autostash --continue --abort --skip"),
    ("cherry-pick", "-x -n --no-commit --continue --abort --skip"),
    (
        "revert",
        "-n --no-commit --no-edit --continue --abort --skip",
    ),
    ("switch", "-c --create --detach"),
    ("checkout", "-b --ours --theirs --detach"),
];

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum GitUse<'w> {
    Reads,
    /// It changes only the tree, the index and references, if this local branch exists.
    Local {
        branch: Option<&'w str>,
    },
    /// It may use the network, write the configuration or start a program.
    Anything,
}

/// The subcommand and its arguments, of the words after `git`.
pub(crate) fn subcommand(words: &[String]) -> Option<(&str, &[String])> {
    let is_value = |at: usize| at > 0 && has("-c -C --git-dir --work-tree", &words[at - 1]);
    let at = (0..words.len()).find(|at| !words[*at].starts_with('-') && !is_value(*at))?;
    Some((&words[at], &words[at + 1..]))
}

pub(crate) fn use_of(words: &[String]) -> GitUse<'_> {
    let Some((name, rest)) = subcommand(words) else {
        return GitUse::Reads;
    };
    let (options, names): (Vec<&str>, Vec<&str>) = rest
        .iter()
        .map(String::as_str)
        .partition(|it| it.starts_with('-'));
    let has_option = |list: &str| options.iter().any(|it| has(list, it));
    let reads = match (name, &names[..]) {
        ("branch" | "tag" | "remote" | "submodule", []) => {
            !options.iter().any(|it| it.contains("upstream"))
        }
        ("config" | "symbolic-ref", [_]) => !options.iter().any(|it| it.starts_with("--unset")),
        ("branch" | "tag" | "config", _) => has_option(LISTING),
        ("stash", ["list" | "show", ..])
        | ("remote", ["get-url", ..])
        | ("worktree", ["list"])
        | ("submodule", ["status", ..]) => true,
        ("reflog", _) => !names.iter().any(|it| has("expire delete", it)),
        ("apply", _) => !has_option("--index --cached --3way -3"),
        _ => has(READERS, name),
    };
    if reads {
        return GitUse::Reads;
    }
    let is_harmless = |known: &str| {
        options
            .iter()
            .filter_map(|it| it.split('=').next())
            .all(|it| has(known, it) || has("-q --quiet --", it))
    };
    if words[0] != name || !HARMLESS.iter().any(|it| it.0 == name && is_harmless(it.1)) {
        return GitUse::Anything;
    }
    // a branch that starts from a remote one is written to the configuration
    let branch = match name {
        "switch" | "checkout" if !has_option("-- --ours --theirs --detach") => names
            .get(usize::from(has_option("-c -b --create")))
            .copied(),
        _ => None,
    };
    GitUse::Local { branch }
}

/// True for a subcommand that may sign or merge.
pub(crate) fn makes_commits(subcommand: &str) -> bool {
    has("commit merge rebase cherry-pick revert pull am", subcommand)
}

/// False only where Git's manual rules it out.
pub(crate) fn may_run_hook(subcommand: &str, hook: &str) -> bool {
    has("reference-transaction post-index-change", hook)
        || match subcommand {
            "add" | "rm" | "mv" | "reset" | "stash" | "branch" | "tag" | "fetch" | "remote"
            | "config" => false,
            "restore" | "switch" | "checkout" => hook == "post-checkout",
            "commit" => has(
                "pre-commit prepare-commit-msg commit-msg post-commit post-rewrite",
                hook,
            ),
            "push" => hook == "pre-push",
            other => hook != "pre-push" || !makes_commits(other),
        }
}

/// Whether a list with blanks between its words has this one.
pub(crate) fn has(list: &str, word: &str) -> bool {
    list.split_whitespace().any(|it| it == word)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_known_words_write_in_the_sandbox() {
        for (expected, lines) in [
            (
                GitUse::Reads,
                "--version, -C lib log, branch -a, stash show --output=.git/config, config user.name, clean -fd",
            ),
            (
                GitUse::Local { branch: None },
                "add -A, stash pop, rebase --continue, switch -c new, checkout -- a, commit -am text",
            ),
            (
                GitUse::Local {
                    branch: Some("origin/a"),
                },
                "switch -c a origin/a, checkout origin/a",
            ),
            (
                GitUse::Anything,
                "push, rebase -x ls main, rebase --exe=ls, -c core.editor=ls commit, mv a .git/commondir, config a.b c, branch -d a, my-alias",
            ),
        ] {
            for line in lines.split(", ") {
                assert_eq!(
                    use_of(&Vec::from_iter(line.split(' ').map(str::to_owned))),
                    expected,
                    "{line}"
                );
            }
        }
    }
}
