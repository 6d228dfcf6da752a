//! Names of clones, worktrees and submodules, with repositories as Git writes them.

use super::*;
use crate::project::names;

const ADDRESS: &str =
    "[core]\n\turl = no\n[remote \"origin\"]\n\turl = git@git.example.org:team/shop.git\n";

struct Place {
    _dir: tempfile::TempDir,
    top: PathBuf,
}

impl Place {
    fn new(files: &[(&str, &str)]) -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        let top = dir.path().canonicalize().expect("a real path");
        let place = Self { _dir: dir, top };
        for (path, text) in files {
            place.write(path, text);
        }
        place
    }

    fn write(&self, path: &str, text: &str) {
        let path = self.top.join(path);
        fs::create_dir_all(path.parent().expect("a parent")).expect("directories");
        fs::write(path, text).expect("a file");
    }

    /// A repository without a remote, or with this configuration.
    fn repository(&self, path: &str, config: &str) {
        self.write(&format!("{path}/.git/HEAD"), "ref: refs/heads/main\n");
        self.write(&format!("{path}/.git/config"), config);
    }

    /// `git worktree add`: `.git` is a file, and the directory it names has the way back to the common one.
    fn worktree(&self, repository: &str, path: &str) {
        let own = format!("{repository}/.git/worktrees/w");
        let line = format!("gitdir: {}\n", self.top.join(&own).display());
        self.write(&format!("{path}/.git"), &line);
        self.write(&format!("{own}/commondir"), "../..\n");
        self.write(&format!("{own}/HEAD"), "ref: refs/heads/fix\n");
    }

    fn application(&self, path: &str, name: &str) {
        let text = format!("defmodule M do\n  def project, do: [app: :{name}]\nend\n");
        self.write(&format!("{path}/mix.exs"), &text);
    }

    fn name(&self, path: &str) -> String {
        names(&self.top.join(path)).0
    }

    fn earlier(&self, path: &str) -> Vec<String> {
        names(&self.top.join(path)).1
    }

    fn keep_name(&self, path: &str) {
        let found = Repository::around(&self.top.join(path));
        found.expect("a repository").keep_name();
    }
}

#[test]
fn names_come_from_the_origin_then_mix_then_the_directory() {
    let place = Place::new(&[("shop/a", "")]);
    assert_eq!(place.name("shop"), "shop");
    place.application("shop", "web_shop");
    assert_eq!(place.name("shop"), "web_shop");
    assert!(place.earlier("shop").is_empty());
    place.repository("shop", ADDRESS);
    assert_eq!(place.name("shop"), "git.example.org/team/shop");
    assert!(place.earlier("shop").is_empty(), "an ordinary clone");
    place.application("shop/apps/one", "one");
    assert_eq!(
        place.name("shop/apps/one"),
        "git.example.org/team/shop#apps/one"
    );
}

#[test]
fn a_worktree_is_the_project_of_its_repository() {
    for config in [ADDRESS, ""] {
        let place = Place::new(&[]);
        place.repository("shop", config);
        place.application("shop", "shop");
        for path in ["fix", "shop/.trees/fix"] {
            place.worktree("shop", path);
            place.application(path, "shop");
            place.application(&format!("{path}/apps/one"), "one");
            assert_eq!(place.name(path), place.name("shop"), "{path}");
            let one = format!("{}#apps/one", place.name("shop"));
            assert_eq!(place.name(&format!("{path}/apps/one")), one);
        }
        assert!(place.earlier("fix").contains(&"shop".to_owned()));
    }
    let place = Place::new(&[]);
    place.repository("shop", ADDRESS);
    place.worktree("shop", "shop/.trees/fix");
    let earlier = ["git.example.org/team/shop#.trees/fix"];
    assert_eq!(place.earlier("shop/.trees/fix"), earlier);
}

#[test]
fn a_submodule_has_its_own_origin() {
    let place = Place::new(&[("shop/lib/money/.git", "gitdir: ../../.git/modules/money\n")]);
    place.repository("shop", ADDRESS);
    let own = "[Remote \"origin\"]\n\tURL = \"https://git.example.org/team/money\"\n";
    place.write("shop/.git/modules/money/config", own);
    place.write("shop/.git/modules/money/HEAD", "");
    assert_eq!(place.name("shop/lib/money"), "git.example.org/team/money");
    let earlier = ["git.example.org/team/shop#lib/money"];
    assert_eq!(place.earlier("shop/lib/money"), earlier);
}

#[test]
fn repositories_without_an_address_are_told_apart_and_can_be_moved() {
    let place = Place::new(&[]);
    for path in ["a/shop", "b/shop"] {
        place.repository(path, "");
        place.application(path, "shop");
    }
    let name = place.name("a/shop");
    assert!(name.starts_with("shop@"), "{name}");
    assert_ne!(name, place.name("b/shop"));
    assert_eq!(place.earlier("a/shop"), ["shop"]);
    place.keep_name("a/shop");
    fs::rename(place.top.join("a/shop"), place.top.join("web")).expect("a move");
    assert_eq!(place.name("web"), name);
    // With an address it gets another name, and its sessions stay its own.
    place.write("web/.git/config", ADDRESS);
    assert_eq!(place.name("web"), "git.example.org/team/shop");
    assert_eq!(place.earlier("web"), [name]);
}

#[test]
fn clones_of_a_local_repository_are_one_project_with_it() {
    for (origin, directory) in [("shop", "shop/.git"), ("shop.git", "shop.git")] {
        for config in [ADDRESS, ""] {
            let place = Place::new(&[]);
            place.write(&format!("{directory}/HEAD"), "");
            place.write(&format!("{directory}/config"), config);
            let url = place.top.join(origin).display().to_string();
            let remote = |url: &str| format!("[remote \"origin\"]\n\turl = {url}\n");
            place.repository("one", &remote(&url));
            place.repository("two", &remote(&format!("file://{url}")));
            assert_eq!(place.name("one"), place.name("two"), "{origin}");
            if origin == "shop" {
                assert_eq!(place.name("one"), place.name("shop"));
            }
            let begins = if config.is_empty() {
                "shop@"
            } else {
                "git.example.org/"
            };
            assert!(
                place.name("one").starts_with(begins),
                "{}",
                place.name("one")
            );
        }
    }
}

#[test]
fn a_repository_that_names_itself_as_its_origin_has_a_name() {
    let place = Place::new(&[]);
    place.repository("shop", "[remote \"origin\"]\n\turl = .\n");
    assert!(
        place.name("shop").starts_with("shop@"),
        "{}",
        place.name("shop")
    );
}

#[test]
fn a_worktree_whose_repository_is_gone_is_named_as_a_plain_directory() {
    let place = Place::new(&[("fix/.git", "gitdir: /nowhere/.git/worktrees/fix\n")]);
    place.application("fix", "shop");
    assert_eq!(place.name("fix"), "shop");
}

#[test]
fn credentials_never_become_part_of_a_name() {
    for (url, expected) in [
        (
            "https://ana:secret@git.example.org/team/shop.git",
            Some("git.example.org/team/shop"),
        ),
        (
            "ssh://git@git.example.org:2222/team/shop",
            Some("git.example.org:2222/team/shop"),
        ),
        (
            "git@git.example.org:team/shop.git/",
            Some("git.example.org/team/shop"),
        ),
        ("/srv/git/shop.git", None),
        ("../shop", None),
        ("file:///srv/shop", None),
    ] {
        assert_eq!(plain_url(url).as_deref(), expected, "{url}");
    }
}
