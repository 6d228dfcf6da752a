//! Builds bases with the real Git and without a sandbox.

use std::{
    path::{Path, PathBuf},
    process::Command,
};

use aiex_checkpoints::Blob;

use super::*;

/// Each script begins in a repository `origin` with one commit, whose project is `api`.
const ORIGIN: &str =
    "git init -qb main origin; cd origin; mkdir api; echo 0 > api/code; echo 0 > NOTICE; ci";

/// The checkout in which a script has ended.
struct PlainGit {
    place: tempfile::TempDir,
    top: PathBuf,
}

impl PlainGit {
    fn after(script: &str) -> Self {
        let place = tempfile::tempdir().unwrap();
        let top = shell(place.path(), &format!("{ORIGIN}\n{script}\npwd -P"));

        Self {
            top: top.lines().last().unwrap().into(),
            place,
        }
    }

    fn base(&self, revision: &str) -> CommitBase {
        let scope = ChangeScope::new(&self.top, std::iter::empty());
        base_of_commit(
            self,
            &self.top.join("api"),
            &scope,
            BaseCommit::PartedFrom(revision),
        )
        .unwrap()
    }
}

impl ScriptRunner for PlainGit {
    type Error = ProjectError;

    fn run_script(
        &self,
        script: &str,
        arguments: Vec<String>,
    ) -> Result<ScratchDirectory, ProjectError> {
        let results = ScratchDirectory::new(self.place.path())?;
        let mut shell = Command::new("sh");
        shell
            .args(["-c", script, "sh", &results.shown()])
            .args(arguments);

        let output = shell
            .current_dir(self.top.join("api"))
            .envs(query::variables(""))
            .output()
            .unwrap();
        let said = String::from_utf8_lossy(&output.stderr).into_owned();
        output
            .status
            .success()
            .then_some(results)
            .ok_or(ProjectError::Git { said })
    }
}

fn shell(directory: &Path, script: &str) -> String {
    let script = format!(
        "ci() {{ git add -A; git -c user.name=a -c user.email=a@example.com commit -qm work; }}\n{script}"
    );
    let mut shell = Command::new("sh");
    shell
        .args(["-ec", &script])
        .current_dir(directory)
        .env("GIT_CONFIG_GLOBAL", "/dev/null");

    let output = shell.output().unwrap();
    assert!(output.status.success(), "{script}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Lists each file with the first character of its old text, and says if the base is incomplete.
fn described(base: &CommitBase) -> String {
    let files = base.tree.trees().flatten().map(|(name, blob)| {
        format!(
            "{name}={:.1}",
            blob.as_ref().and_then(Blob::text).unwrap_or_default()
        )
    });
    let remark = (!base.tree.is_whole).then(|| "incomplete".to_owned());

    Vec::from_iter(files.chain(remark)).join(" ")
}

/// Each row has a script, a revision and the base that is expected.
fn check(rows: &[(&str, &str, &str)]) {
    for (script, revision, expected) in rows {
        assert_eq!(
            described(&PlainGit::after(script).base(revision)),
            *expected,
            "{script}"
        );
    }
}

#[test]
fn the_base_has_the_whole_work_tree_with_its_submodules() {
    let submodule = "git init -q fees; cd fees; echo 0 > fee; ci; cd ..; ci";

    check(&[
        ("touch NOTICE", "HEAD", ""),
        (
            "echo 1 > api/code; rm NOTICE; echo 1 > new",
            "HEAD",
            "../NOTICE=0 ../new= code=0",
        ),
        ("echo 1 > NOTICE; ci", "HEAD~", "../NOTICE=0"),
        (
            &format!("{submodule}; echo 1 > fees/fee"),
            "HEAD",
            "../fees/fee=0",
        ),
        (
            &format!("{submodule}; (cd fees; echo 1 > fee; ci); ci"),
            "HEAD~",
            "../fees/fee=0",
        ),
        (
            "echo 'code filter=crypt' > .gitattributes; ci; echo 1 > api/code",
            "HEAD",
            "code=0 incomplete",
        ),
    ]);
}

#[test]
fn an_edit_of_a_marked_file_is_a_change() {
    check(&[
        (
            "git update-index --assume-unchanged api/code; echo 1 > api/code",
            "HEAD",
            "code=0",
        ),
        (
            "git update-index --skip-worktree api/code NOTICE; echo 1 > api/code; rm NOTICE",
            "HEAD",
            "../NOTICE=0 code=0",
        ),
        (
            "git update-index --skip-worktree NOTICE; touch NOTICE",
            "HEAD",
            "",
        ),
        (
            "mkdir web; echo 0 > web/page; ci; git sparse-checkout set api",
            "HEAD",
            "",
        ),
    ]);
}

#[test]
fn a_file_of_git_lfs_is_unchanged_if_it_has_the_hash_of_its_pointer() {
    let stored = r"echo '*.pdf filter=lfs' > .gitattributes
        printf 'version https://git-lfs.github.com/spec/v1\noid sha256:%s\nsize 3\n' \
            ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad > api/a.pdf; ci";

    check(&[
        (&format!("{stored}; printf abc > api/a.pdf"), "HEAD", ""),
        (
            &format!("{stored}; printf abd > api/a.pdf"),
            "HEAD",
            "a.pdf=v incomplete",
        ),
    ]);
}

#[test]
fn a_partial_clone_names_the_command_that_completes_its_base() {
    let clone = PlainGit::after(
        "echo 3 > api/code; ci; echo 1 > api/code; ci; git config uploadpack.allowFilter true
        git clone -q --filter=blob:none \"file://$PWD\" ../clone; cd ../clone; touch NOTICE; echo 2 > api/code",
    );
    assert_eq!(described(&clone.base("HEAD")), "code=1");

    let lacking = clone.base("HEAD~");
    assert_eq!(described(&lacking), "code= incomplete");

    shell(&clone.top.join("api"), &lacking.fetch_commands[0]);
    assert_eq!(described(&clone.base("HEAD~")), "code=3");
}

#[test]
fn a_separate_git_directory_belongs_only_to_the_tree_that_it_has_checked_out() {
    let clone = PlainGit::after(
        "git clone -q --separate-git-dir ../kept . ../clone; cp -pR ../clone ../forged; cd ../clone",
    );
    let forged = clone.top.with_file_name("forged");

    assert_eq!(
        git_directories(&clone.top, None),
        [clone.top.join(".git"), clone.top.with_file_name("kept")]
    );
    assert_eq!(git_directories(&forged, None), [forged.join(".git")]);
}

#[test]
fn only_the_objects_of_repositories_are_borrowed() {
    let clone = PlainGit::after(
        "git clone -q --shared . ../clone; cd ../clone; echo \"$PWD/../origin/api\" >> .git/objects/info/alternates",
    );

    let origin = clone.top.with_file_name("origin");
    assert_eq!(
        borrowed_objects(&[clone.top.join(".git")]),
        [origin.join(".git/objects")]
    );
}
