//! Real Git judges: a published tree is what `git add` and `git write-tree` give in the sender's checkout.

use aiex_forge::{BranchPlan, ForgeKind, ForgeRepository, Sender, TreeCommit};
use aiex_project_files::InstalledGit;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;

const FILES: [&str; 9] = [
    "a.ex",
    "lib/b.ex",
    "lib/ü c.txt",
    "doc/d.txt",
    "doc/e.key",
    "run",
    "lib/new.txt",
    "new.key",
    "new.log",
];
const COMMITTED: usize = 6;
/// Before the base commit, each with the cause of the refusals that it justifies.
const SETTINGS: [(&str, &str); 18] = [
    ("git config core.autocrlf true", ""),
    ("git config --global core.autocrlf input", ""),
    ("git config core.fileMode false", ""),
    ("git config core.symlinks false", ""),
    ("git config core.ignoreCase true", ""),
    ("git config core.splitIndex true", ""),
    ("git config feature.manyFiles true", ""),
    ("echo '*.txt text eol=crlf' >> $TOP/.gitattributes", ""),
    ("echo '* text=auto' >> ~/.config/git/attributes", ""),
    ("echo '*.ex ident' >> $TOP/.git/info/attributes", ""),
    (
        "echo '*.txt working-tree-encoding=ISO-8859-1' >> lib/.gitattributes",
        "",
    ),
    ("echo '*.log' >> $TOP/.gitignore", ""),
    ("echo 'new.*' >> ~/.config/git/ignore", ""),
    ("echo '*.LOG' >> $TOP/.git/info/exclude", ""),
    ("echo '*.key filter=seal' >> $TOP/.gitattributes", "filter"),
    (
        "echo '*.key filter=seal' >> $TOP/.git/info/attributes",
        "filter",
    ),
    (
        "echo '*.key filter=seal' >> ~/.config/git/attributes",
        "filter",
    ),
    (
        "(cd doc; git init -q; git add .; git commit -qm inner)",
        "submodule",
    ),
];
/// What the person does to the index, with the file `$F`. Git may refuse it.
const INDEX: [(&str, &str); 10] = [
    ("git add \"$F\"", ""),
    ("git add -f \"$F\"", ""),
    ("git add -N \"$F\"", ""),
    ("git rm --cached \"$F\"", ""),
    ("git mv \"$F\" moved", ""),
    ("git update-index --chmod=+x \"$F\"", ""),
    (
        "git update-index --assume-unchanged \"$F\"",
        "assume-unchanged",
    ),
    ("git update-index --skip-worktree \"$F\"", "skip-worktree"),
    ("git sparse-checkout set lib", "skip-worktree"),
    (
        "git sparse-checkout set --sparse-index lib",
        "skip-worktree",
    ),
];
const EDITS: [&str; 7] = [
    "[ -L \"$F\" ] || echo more >> \"$F\"",
    "rm -rf \"$F\"; printf '$Id: 1 $ ä\\r\\ntwo\\r\\n' > \"$F\"",
    "rm -rf \"$F\"; printf 'bin\\0\\r\\n' > \"$F\"",
    "rm -rf \"$F\"",
    "[ -L \"$F\" ] || chmod +x \"$F\"",
    "rm -rf \"$F\"; ln -s nowhere \"$F\"",
    "rm -rf \"$F\"; mkdir \"$F\"; echo in > \"$F/in\"",
];

struct RandomCheckout {
    home: tempfile::TempDir,
    root: PathBuf,
    random: u64,
    story: String,
    causes: Vec<&'static str>,
}

impl RandomCheckout {
    fn new(seed: u64, subdirectory: &str) -> Self {
        let home = tempfile::tempdir().unwrap();
        let root = home.path().join("top").join(subdirectory);
        std::fs::create_dir_all(&root).unwrap();
        Self {
            home,
            root,
            random: seed.wrapping_mul(0x9e37_79b9_7f4a_7c15),
            story: format!("AIEX_SEED={seed}\n"),
            causes: Vec::new(),
        }
    }

    fn below(&mut self, end: usize) -> usize {
        self.random = self
            .random
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        (self.random >> 33) as usize % end
    }

    fn sh(&mut self, script: &str) -> String {
        self.story += &format!("{script}\n");
        let mut shell = Command::new("sh");
        shell
            .args(["-ec", script])
            .current_dir(&self.root)
            .env_remove("XDG_CONFIG_HOME")
            .env_remove("GIT_CONFIG_GLOBAL");
        let done = shell
            .env("HOME", self.home.path())
            .env("TOP", self.home.path().join("top"))
            .output()
            .unwrap();
        assert!(done.status.success(), "{}{done:?}", self.story);
        String::from_utf8(done.stdout).unwrap().trim().to_owned()
    }

    fn with_a_file(&mut self, script: &str) {
        let file = FILES[self.below(FILES.len())];
        self.sh(&format!("F='{file}'; mkdir -p lib doc; ({script}) || true"));
    }

    fn edit(&mut self) {
        let edit = EDITS[self.below(EDITS.len())];
        self.with_a_file(edit);
    }

    /// Gives the base commit, and leaves uncommitted work.
    fn prepare(&mut self) -> String {
        self.sh("git init -q $TOP; mkdir -p lib doc ~/.config/git $TOP/.git/info; echo top > $TOP/top
            printf '[user]\nname=a\nemail=a@example.org\n[filter \"seal\"]\nclean=base64\nsmudge=base64 -d\n' > ~/.gitconfig");
        for file in &FILES[..COMMITTED] {
            let end = ["\\n", "\\r\\n"][self.below(2)];
            self.sh(&format!("printf '$Id$ ö{end}' > '{file}'"));
        }
        for _ in 0..self.below(5) {
            let (script, cause) = SETTINGS[self.below(SETTINGS.len())];
            self.sh(&format!("{script} || true"));
            self.causes.push(cause);
        }
        let base = self.sh("git add $TOP; git commit -qm base; git clone -q --bare $TOP ~/scratch; git rev-parse HEAD");
        for _ in 0..self.below(8) {
            match INDEX.get(self.below(2 * INDEX.len())) {
                Some((script, cause)) => {
                    self.with_a_file(script);
                    self.causes.push(cause);
                }
                None => self.edit(),
            }
        }
        base
    }

    /// Copies the project's files as a sender does.
    fn send(&mut self) -> BTreeSet<PathBuf> {
        let listed = self.sh(
            "cp -a . ~/sent; git ls-files -z -oi --exclude-standard | (cd ~/sent; xargs -0 rm -f)
            cd ~/sent; rm -rf .git doc/.git; cp -a . ~/done; find . ! -type d | cut -c3-",
        );
        listed.lines().map(PathBuf::from).collect()
    }

    /// Changes the worker's copy, and gives the paths that differ.
    fn run_task(&mut self) -> Vec<String> {
        let home = self.home.path().to_owned();
        let root = std::mem::replace(&mut self.root, home.join("done"));
        (0..=self.below(3)).for_each(|_| self.edit());
        self.root = root;
        let look = |file: PathBuf| {
            let mode = file
                .symlink_metadata()
                .ok()
                .filter(|it| !it.is_dir())?
                .permissions();
            Some((mode, std::fs::read(file).ok()))
        };
        let paths = FILES
            .iter()
            .flat_map(|it| [(*it).to_owned(), format!("{it}/in")]);
        paths
            .filter(|it| look(home.join("sent").join(it)) != look(home.join("done").join(it)))
            .collect()
    }

    /// The tree that Git makes when the task's changes are made in the checkout.
    fn judge(&mut self, changed: &[String]) -> String {
        let each = format!(
            "for F in {}; do",
            String::from_iter(changed.iter().map(|it| format!("'{it}' ")))
        );
        self.sh(&format!(r#"is_file() {{ [ -f "$1" ] || [ -L "$1" ]; }}
            git config core.sparseCheckout false; git config --worktree core.sparseCheckout false
            {each} is_file ~/done/"$F" || {{ git update-index --force-remove "$F"; rm -rf "$F"; }}; done
            {each} is_file ~/done/"$F" || continue
              for flag in assume-unchanged skip-worktree; do git update-index --no-$flag "$F" || true; done
              D=$(dirname "$F"); [ -d "$D" ] || rm -f "$D"; mkdir -p "$D"; rm -rf "$F"; cp -PR ~/done/"$F" "$F"
              git check-ignore -q "$F" || git add "$F"
            done; git write-tree"#))
    }

    fn publish(&mut self, subdirectory: &str) -> Result<(), aiex_forge::Error> {
        let (base, with_untracked) = (self.prepare(), self.below(2) == 0);
        self.causes.extend((!with_untracked).then_some("untracked"));
        self.publish_task(subdirectory, base, with_untracked, Self::run_task)
    }

    fn publish_task(
        &mut self,
        subdirectory: &str,
        base: String,
        with_untracked: bool,
        task: impl FnOnce(&mut Self) -> Vec<String>,
    ) -> Result<(), aiex_forge::Error> {
        let (sent, home) = (self.send(), self.home.path().to_owned());
        let git = InstalledGit::find(&self.root)
            .unwrap()
            .with_variables(&BTreeMap::from([(
                "HOME".to_owned(),
                home.display().to_string(),
            )]));
        let before = self.sh("cd $TOP/.git; cksum index; find . -type f");
        let work = Sender {
            git,
            root: &self.root,
            base_commit: &base,
            sent: &sent,
            includes: &|_: &Path| with_untracked,
        }
        .uncommitted()?;
        assert_eq!(self.sh("cd $TOP/.git; cksum index; find . -type f"), before);
        let changed = task(self);
        let state = |name| TreeCommit {
            directory: home.join(name),
            left_out: vec![],
            message: "m".into(),
        };
        let plan = BranchPlan {
            base_commit: base.clone(),
            subdirectory: subdirectory.into(),
            checkout: Some(work.checkout),
            sent: state("sent"),
            done: state("done"),
            author: String::new(),
            committer: String::new(),
            at_unix_s: 0,
            allows_ci_changes: false,
        };
        let forge = ForgeRepository {
            kind: ForgeKind::Gitea,
            url: "https://forge.invalid/a/b".into(),
            api_url: None,
            token: String::new().into(),
        };
        let head = forge.commit_on(&home.join("scratch"), &base, &plan)?.head;
        self.sh("git add -u .");
        if with_untracked {
            self.sh("git ls-files -z -o --exclude-standard | xargs -0 git add --sparse --");
        }
        let (first, second) = (self.sh("git write-tree"), self.judge(&changed));
        let mut expected = vec![
            second.clone(),
            first.clone(),
            self.sh("git rev-parse HEAD^{tree}"),
        ];
        expected.dedup();
        let published =
            head.map(|head| self.sh(&format!("git -C ~/scratch log --format=%T {head}")));
        assert_eq!(
            published,
            (first != second).then(|| expected.join("\n")),
            "{}",
            self.story
        );
        Ok(())
    }
}

#[test]
fn the_published_tree_is_that_of_git_or_the_cause_is_named() {
    let (count, first, mut refused) = (aiex_soak::rounds(40), aiex_soak::seed(1), 0);
    for seed in first..first + count {
        let subdirectory = ["", "app"][(seed % 2) as usize];
        let mut checkout = RandomCheckout::new(seed, subdirectory);
        if let Err(error) = checkout.publish(subdirectory) {
            let is_justified = checkout
                .causes
                .iter()
                .any(|it| !it.is_empty() && error.message.contains(it));
            assert!(is_justified, "{}{error}", checkout.story);
            refused += 1;
        }
    }
    println!("{count} checkouts: {refused} refused");
    assert!(count < 20 || refused < count / 2);
}

#[test]
fn what_may_not_be_published_is_not_under_another_name() {
    for (script, original) in [("cp a.key a.bak", "a.key"), ("mv d e", "d/mine")] {
        let mut checkout = RandomCheckout::new(0, "");
        let base = checkout.sh("git init -q; git config filter.seal.clean base64
            echo '*.key filter=seal' > .gitattributes; echo secret > a.key; git add .
            git -c user.name=a -c user.email=a@example.org commit -qm base; git clone -q --bare . ~/scratch
            mkdir d; echo notes > d/mine; git rev-parse HEAD");
        let task = |it: &mut RandomCheckout| vec![it.sh(&format!("cd ~/done; {script}"))];
        let error = checkout.publish_task("", base, false, task).unwrap_err();
        assert!(
            error.message.contains(&format!("that of {original:?}")),
            "{error}"
        );
    }
}
