//! Checkouts, commits, pushes and pull requests against a real Gitea.

use crate::gitea::Gitea;
use crate::{BRANCH, fails, pull_request};
use aiex_forge::ForgeFailure::{NeedsApproval, Refused};
use aiex_forge::{BranchPlan, Error, ForgeKind, ForgeRepository, TreeCommit};
use anyhow::Result;
use serde_json::{Value, json};
use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};

/// Points to "abc".
const POINTER: &str = "version https://git-lfs.github.com/spec/v1
oid sha256:ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad
size 3
";

struct Project {
    gitea: Gitea,
    repository: ForgeRepository,
    scratch: tempfile::TempDir,
    base: String,
}

impl Project {
    /// The base commit is one behind `main`.
    fn start() -> Result<Self> {
        let gitea = Gitea::start()?;
        let repository = ForgeRepository {
            kind: ForgeKind::Gitea,
            url: gitea.create_repository("app")?,
            api_url: None,
            token: gitea.token.clone().into(),
        };
        let mut project = Self {
            gitea,
            repository,
            scratch: tempfile::tempdir()?,
            base: String::new(),
        };
        let home = project.path("home");
        for name in [
            ".github/workflows/ci.yml",
            "app/a.ex",
            "app/dir/x",
            "app/big/x",
            "app/run",
            "app/run.bat",
        ] {
            write(&home, name, "old\n");
        }
        write(
            &home,
            ".gitattributes",
            "*.bat text eol=crlf\n*.psd filter=lfs -text\n",
        );
        write(&home, ".gitignore", "*.bin\n");
        write(&home, "app/logo.psd", POINTER);
        project.git("init");
        project.git("commit --allow-empty -m first");
        project.git("add .");
        project.git(&format!(
            "update-index --add --cacheinfo 160000,{},app/vendor",
            "1".repeat(40)
        ));
        project.git("commit -m base");
        project.base = project.git("rev-parse HEAD");
        project.git("commit --allow-empty -m later");
        project.git(&format!("remote add origin {}", project.repository.url));
        project.gitea.push(&home, "app")?;
        Ok(project)
    }

    fn path(&self, name: &str) -> PathBuf {
        self.scratch.path().join(name)
    }

    fn git(&self, line: &str) -> String {
        self.gitea
            .git(&self.path("home"), &line.split(' ').collect::<Vec<_>>())
            .unwrap()
    }

    /// Gives a plan with one unchanged checkout, and that checkout.
    fn plan(&self, name: &str, subdirectory: &str) -> Result<(BranchPlan, PathBuf)> {
        self.repository
            .check_out(&self.path("git"), &self.base, &self.path(name))?;
        let directory = self.path(name).join(subdirectory);
        self.repository.check_out(
            &self.path("git"),
            &self.base,
            &self.path(&format!("{name}-sent")),
        )?;
        let state = |name: String| TreeCommit {
            directory: self.path(&name).join(subdirectory),
            left_out: vec![],
            message: format!("--{name}"),
        };
        let plan = BranchPlan {
            base_commit: self.base.clone(),
            subdirectory: subdirectory.into(),
            checkout: Some(Default::default()),
            sent: state(format!("{name}-sent")),
            done: state(name.to_owned()),
            author: "ann@example.test".into(),
            committer: "Bot <bot@example.test>".into(),
            at_unix_s: 1000,
            allows_ci_changes: false,
        };
        Ok((plan, directory))
    }

    fn commit(&self, plan: &BranchPlan) -> Result<Option<String>, Error> {
        Ok(self.repository.commit(&self.path("git"), plan)?.head)
    }

    fn push(&self, commit: &str, branch: &str) -> Result<(), Error> {
        self.repository.push(&self.path("git"), commit, branch)
    }

    fn api(&self, method: &str, path: &str, body: Value) -> Value {
        self.gitea
            .api(method, &format!("/repos/acme/app/{path}"), body)
            .unwrap()
    }
}

fn write(directory: &Path, name: &str, content: impl AsRef<[u8]>) {
    let path = directory.join(name);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, content).unwrap();
}

// Cases share a server, which takes seconds to start.
#[test]
fn commits_hold_exactly_the_changes() -> Result<()> {
    let project = Project::start()?;
    references_are_resolved(&project)?;
    modes_links_and_binaries_are_kept(&project)?;
    only_the_last_commit_must_change(&project)?;
    ci_changes_need_approval(&project)?;
    lfs_changes_are_refused(&project)?;
    bad_plans_are_refused(&project)
}

#[tokio::test]
async fn publishing_can_be_repeated_and_overwrites_nothing() -> Result<()> {
    let mut project = Project::start()?;
    let (plan, files) = project.plan("work", "")?;
    write(&files, "new", "1");
    abandoned_attempts_give_one_pull_request(&project, &plan).await?;
    no_commit_is_replaced(&project, &plan)?;
    project.repository.token = "wrong".into();
    fails(project.commit(&plan), Refused, "rejected the token");
    fails(
        project.repository.open_pull_request(&pull_request()).await,
        Refused,
        "401",
    );
    Ok(())
}

fn references_are_resolved(project: &Project) -> Result<()> {
    project.git("tag -m v1 v1 HEAD~");
    project.git("push origin v1 HEAD~:refs/heads/old");
    let check_out = |name| {
        project
            .repository
            .check_out(&project.path("git"), name, &project.path("out"))
    };
    let (tip, base) = (&project.git("rev-parse HEAD"), &project.base);
    for (name, commit, branch) in [
        ("", tip, "main"),
        ("old", base, "old"),
        ("v1", base, "main"),
        (base, base, "main"),
    ] {
        let fetched = check_out(name)?;
        assert_eq!((&fetched.commit, fetched.branch.as_str()), (commit, branch));
    }
    assert!(!project.path("out/.git").exists());
    assert_eq!(fs::read(project.path("out/app/run.bat"))?, b"old\r\n");
    for name in ["missing", "--help", "*"] {
        fails(check_out(name), Refused, "has no branch or tag");
    }
    Ok(())
}

fn modes_links_and_binaries_are_kept(project: &Project) -> Result<()> {
    let (mut plan, files) = project.plan("modes", "app")?;
    let binary = b"\0\xff\r\n";
    fs::remove_dir_all(files.join("dir"))?;
    fs::remove_dir_all(files.join("big"))?;
    fs::remove_file(files.join("a.ex"))?;
    for name in ["-x y.bin", "a.ex/b", "big/y", ".git/config"] {
        write(&files, name, binary);
    }
    write(&files, "logo.psd", "abc");
    write(&plan.sent.directory, "logo.psd", "abc");
    symlink(project.path("home"), files.join("dir"))?;
    fs::set_permissions(files.join("run"), fs::Permissions::from_mode(0o755))?;
    plan.done.left_out = vec!["big/".into()];
    project.push(&project.commit(&plan)?.unwrap(), "modes")?;
    project.git("fetch origin");
    project.git("fsck --strict --full");
    assert_eq!(
        project.git("diff --name-status --no-renames HEAD origin/modes"),
        "A\tapp/-x y.bin\nD\tapp/a.ex\nA\tapp/a.ex/b\nA\tapp/dir\nD\tapp/dir/x\nM\tapp/run"
    );
    assert_eq!(
        project.git("log -1 --format=%an,%ae,%ce,%ct,%s origin/modes"),
        "ann,ann@example.test,bot@example.test,1000,--modes"
    );
    let back = project.path("back");
    project
        .repository
        .check_out(&project.path("git"), "modes", &back)?;
    assert_eq!(fs::read(back.join("app/-x y.bin"))?, binary);
    assert_eq!(back.join("app/dir").read_link()?, project.path("home"));
    assert_ne!(
        back.join("app/run").metadata()?.permissions().mode() & 0o100,
        0
    );
    let search = std::process::Command::new("grep")
        .args(["-rE", &format!("{}|Authorization", project.gitea.token)])
        .arg(project.path("git"))
        .status()?;
    assert_eq!(search.code(), Some(1));
    Ok(())
}

fn only_the_last_commit_must_change(project: &Project) -> Result<()> {
    let (alone, second) = project.plan("second", "")?;
    // as from a sender before 0.4.0
    let (plan, first) = (
        BranchPlan {
            checkout: None,
            ..alone.clone()
        },
        alone.sent.directory.clone(),
    );
    assert_eq!(project.commit(&plan)?, None);
    write(&second, "new", "1");
    assert_eq!(project.commit(&plan)?, project.commit(&alone)?);
    write(&first, "new", "1");
    assert_eq!(project.commit(&plan)?, None);
    write(&second, "new", "2");
    for files in [first, second] {
        write(&files, "app/logo.psd", "the user's edit");
    }
    let commit = project.commit(&plan)?.unwrap();
    assert_eq!(
        project.git(&format!(
            "-C ../git log -2 --format=%s --name-only {commit}"
        )),
        "--second\n\nnew\n--second-sent\n\nnew"
    );
    fs::remove_file(plan.sent.directory.join("app/run"))?;
    fails(project.commit(&plan), Refused, "sparse checkout: app/run");
    Ok(())
}

fn ci_changes_need_approval(project: &Project) -> Result<()> {
    let (mut plan, files) = project.plan("ci", "")?;
    fs::remove_dir_all(files.join(".github"))?;
    write(&files, ".gitlab-ci.yml", "x");
    let error = fails(
        project.commit(&plan),
        NeedsApproval,
        ": .github/workflows/ci.yml, .gitlab-ci.yml",
    );
    assert!(error.hint.contains("--allow-ci-changes"));
    plan.allows_ci_changes = true;
    assert!(project.commit(&plan)?.is_some());
    Ok(())
}

fn lfs_changes_are_refused(project: &Project) -> Result<()> {
    let (plan, files) = project.plan("lfs", "app")?;
    write(&files, "logo.psd", "abcd");
    fails(project.commit(&plan), Refused, "app/logo.psd");
    fs::rename(files.join("logo.psd"), files.join("new.psd"))?;
    fails(project.commit(&plan), Refused, "app/logo.psd, app/new.psd");
    write(&files, "vendor/x", "");
    fails(project.commit(&plan), Refused, "submodule: app/vendor/x");
    Ok(())
}

fn bad_plans_are_refused(project: &Project) -> Result<()> {
    let (mut plan, files) = project.plan("bad", "")?;
    write(&files, ".GIT/config", "x");
    fails(project.commit(&plan), Refused, ".GIT/config");
    for (subdirectory, words) in [
        ("../x", "not a relative path"),
        ("app/vendor/x", "submodule"),
    ] {
        plan.subdirectory = subdirectory.into();
        fails(project.commit(&plan), Refused, words);
    }
    for (base, words) in [
        ("2".repeat(40), "is not in"),
        ("--help".into(), "commit id"),
    ] {
        plan.base_commit = base;
        fails(project.commit(&plan), Refused, words);
    }
    Ok(())
}

async fn abandoned_attempts_give_one_pull_request(
    project: &Project,
    plan: &BranchPlan,
) -> Result<()> {
    let url = format!("{}/pulls/1", project.repository.url);
    let open = async || project.repository.open_pull_request(&pull_request()).await;
    let commit = project.commit(plan)?.unwrap();
    for opens in [false, true, true] {
        fs::remove_dir_all(project.path("git"))?;
        write(&project.path("git"), "shallow.lock", "");
        assert_eq!(project.commit(plan)?.unwrap(), commit);
        project.push(&commit, BRANCH)?;
        if opens {
            assert_eq!(open().await?.url, url);
        }
    }
    assert_eq!(project.git("ls-remote --heads origin").lines().count(), 2);
    project.api("PATCH", "pulls/1", json!({"state": "closed"}));
    project.api("DELETE", &format!("branches/{BRANCH}"), Value::Null);
    assert_eq!(
        project
            .repository
            .find_pull_request(BRANCH, None)
            .await?
            .unwrap()
            .state,
        aiex_forge::PullState::Closed
    );
    assert!(project.api("GET", "pulls?state=all", Value::Null)[1].is_null());
    Ok(())
}

fn no_commit_is_replaced(project: &Project, plan: &BranchPlan) -> Result<()> {
    let own = project.commit(plan)?.unwrap();
    project.git("push origin HEAD:refs/heads/work");
    fails(
        project.push(&own, "work"),
        aiex_forge::ForgeFailure::Moved,
        "work",
    );
    assert!(
        project
            .git("ls-remote origin work")
            .starts_with(&project.git("rev-parse HEAD"))
    );
    project.api("POST", "branch_protections", json!({"rule_name": "locked"}));
    fails(project.push(&own, "locked"), Refused, "protected branch");
    for branch in ["--delete", "a:b", ""] {
        fails(
            project.push(&own, branch),
            Refused,
            "not a valid branch name",
        );
    }
    Ok(())
}
