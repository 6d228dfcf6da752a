//! What a `git` command needs, as far as its words say. The sandbox holds it to that, so a wrong answer only makes it fail.

const READERS: &str = "blame cat-file check-attr check-ignore cherry count-objects describe diff diff-files diff-index \
    diff-tree for-each-ref fsck grep help log ls-files ls-tree merge-base name-rev range-diff rev-list rev-parse shortlog show \
    show-branch show-ref status var version whatchanged";
/// They write files, and work with a read-only `.git`.
const FILE_WRITERS: &str = "archive bundle clean format-patch hash-object init merge-file";
const LOCAL: &str = "add am apply bisect branch checkout cherry-pick commit merge mv notes rebase rerere reset restore revert rm \
    stash switch tag update-index";
/// Without these words, and with a name, the commands that also list things change them.
const LISTING: &str =
    "-l --list --contains --merged --no-merged --points-at --get --get-all --get-regexp";
/// With these options and no others, the subcommands print names, ids and messages, and nothing that is in a file.
const WITHOUT_CONTENT: [(&str, &str); 20] = [
    (
        "status",
        "-s --short -b --branch -sb --porcelain -u -uall -uno",
    ),
    (
        "branch",
        "-a --all -r -v -vv -av -avv --list --show-current --merged --no-merged --contains --sort -d -D -m -f",
    ),
    (
        "log",
        "--oneline -n --max-count --format --pretty --graph --decorate --all --stat --name-only --name-status \
        --since --until --author --grep --reverse --no-merges --first-parent --date --follow",
    ),
    (
        "rev-parse",
        "--abbrev-ref --short --verify --show-toplevel --symbolic-full-name",
    ),
    ("remote", "-v"),
    ("tag", "-l --list --sort -d"),
    ("merge-base", "--is-ancestor"),
    ("ls-files", ""),
    ("add", "-A --all -u --update -N --intent-to-add"),
    ("rm", "-r -f -rf --cached"),
    (
        "restore",
        "--staged -S --worktree -W --source --ours --theirs",
    ),
    ("reset", "--soft --mixed --hard --keep"),
    (
        "commit",
        "-m --message -a --all -am --amend --no-edit --allow-empty --fixup",
    ),
    (
        "merge",
        "-m --no-ff --ff-only --no-edit --no-commit --squash --continue --abort",
    ),
    (
        "stash",
        "-m --message -u --include-untracked --keep-index --staged --index",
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

/// From the least to the most.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum GitUse {
    Reads,
    WritesFiles,
    /// It changes only the tree, the index, commits and references.
    Local,
    /// It may need the network, the configuration, a key or another directory.
    Anything,
}

/// The subcommand and its arguments, of the words after `git`.
pub fn subcommand(words: &[String]) -> Option<(&str, &[String])> {
    let is_value = |at: usize| at > 0 && has("-c -C --git-dir --work-tree", &words[at - 1]);
    let at = (0..words.len()).find(|at| !words[*at].starts_with('-') && !is_value(*at))?;
    Some((&words[at], &words[at + 1..]))
}

/// Of the words after `git`.
pub fn use_of(words: &[String]) -> GitUse {
    let Some((name, rest)) = subcommand(words) else {
        return GitUse::Reads;
    };
    let (options, names): (Vec<&str>, Vec<&str>) = rest
        .iter()
        .map(String::as_str)
        .partition(|word| word.starts_with('-'));
    let has_option = |list: &str| options.iter().any(|option| has(list, option));
    let reads = match (name, &names[..]) {
        ("branch" | "tag" | "remote" | "submodule", []) => {
            !options.iter().any(|option| option.contains("upstream"))
        }
        ("config" | "symbolic-ref", [_]) => {
            !options.iter().any(|option| option.starts_with("--unset"))
        }
        ("branch" | "tag" | "config", _) => has_option(LISTING),
        ("stash", ["list" | "show", ..])
        | ("bisect", ["log"])
        | ("remote", ["get-url", ..])
        | ("worktree", ["list"])
        | ("submodule", ["status", ..]) => true,
        ("reflog", _) => !names.iter().any(|word| has("expire delete", word)),
        _ => has(READERS, name),
    };
    let signs = options
        .iter()
        .any(|option| option.starts_with("--gpg-sign"))
        || makes_commits(name) && has_option("-S")
        || name == "tag" && has_option("-s --sign -u");
    let is_elsewhere = words
        .windows(2)
        .any(|pair| pair[0] == "-C" && pair[1].starts_with(".."));
    if reads {
        GitUse::Reads
    } else if has(FILE_WRITERS, name)
        || name == "apply" && !has_option("--index --cached --3way -3")
    {
        GitUse::WritesFiles
    } else if has(LOCAL, name) && !signs && !is_elsewhere {
        GitUse::Local
    } else {
        GitUse::Anything
    }
}

/// True when the words after `git` can neither print nor copy what a file holds. Unlike [`use_of`], a guard relies on it.
pub fn shows_no_content(words: &[String]) -> bool {
    let words = words
        .strip_prefix(&["--no-pager".to_owned()])
        .unwrap_or(words);
    let Some((name, rest)) = words.split_first() else {
        return false;
    };
    let known = WITHOUT_CONTENT
        .iter()
        .find(|(subcommand, _)| subcommand == name);
    known.is_some_and(|(_, known)| {
        let mut options = rest
            .iter()
            .filter_map(|word| word.split('=').next())
            .filter(|word| word.starts_with('-'));
        options.all(|option| {
            has(known, option)
                || has("-q --quiet -- -", option)
                || option[1..].parse::<u32>().is_ok()
        })
    }) && (name != "remote" || use_of(words) == GitUse::Reads)
}

/// True for a subcommand that may sign or merge.
pub fn makes_commits(subcommand: &str) -> bool {
    has("commit merge rebase cherry-pick revert pull am", subcommand)
}

/// False only where Git's manual rules it out.
pub fn may_run_hook(subcommand: &str, hook: &str) -> bool {
    has("reference-transaction post-index-change", hook)
        || match subcommand {
            "add" | "rm" | "mv" | "reset" | "stash" | "branch" | "tag" | "fetch" | "remote"
            | "config" => false,
            "restore" | "switch" | "checkout" | "bisect" => hook == "post-checkout",
            "commit" => has(
                "pre-commit prepare-commit-msg commit-msg post-commit post-rewrite",
                hook,
            ),
            "push" => hook == "pre-push",
            other => hook != "pre-push" || !makes_commits(other),
        }
}

/// Whether a list with blanks between its words has this one.
pub fn has(list: &str, word: &str) -> bool {
    list.split_whitespace().any(|it| it == word)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(line: &str) -> Vec<String> {
        line.split(' ').map(str::to_owned).collect()
    }

    #[test]
    fn only_what_leaves_the_repository_needs_more_than_the_sandbox() {
        for (expected, lines) in [
            (
                GitUse::Reads,
                "--version, -C lib log, branch -a, stash show, config user.name, bisect log",
            ),
            (GitUse::WritesFiles, "clean -fd, apply a.patch"),
            (
                GitUse::Local,
                "add -A, stash pop, -c core.editor=true rebase --continue, switch -c a origin/a, mv a b, branch -d a, bisect run ./a",
            ),
            (
                GitUse::Anything,
                "push, fetch, config a.b c, commit -S, tag -s v1, -C ../other commit, worktree add ../a, my-alias",
            ),
        ] {
            for line in lines.split(", ") {
                assert_eq!(use_of(&words(line)), expected, "{line}");
            }
        }
    }

    #[test]
    fn whatever_could_show_a_file_counts_as_showing_it() {
        for (expected, lines) in [
            (
                true,
                "status --short, branch -a, --no-pager log --oneline -5, add -A, commit -m text",
            ),
            (
                false,
                "status -v, log -p, log -Sword, -c alias.a=b status, commit -F .env, mv .env a, diff, show, stash show -p",
            ),
        ] {
            for line in lines.split(", ") {
                assert_eq!(shows_no_content(&words(line)), expected, "{line}");
            }
        }
    }
}
