//! Finds Elixir and says which directories a sandbox must lend for it to run.
//!
//! What stands on the search path may be the shim of a version manager, which does not work in a sandbox. Then Elixir
//! itself is asked where it is, and called without the shim.

mod shell_programs;
mod version_file;

use std::{
    collections::BTreeMap,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
};

use percent_encoding::percent_decode_str;

/// Directories every sandbox has; a toolchain in one of them needs nothing more.
const SYSTEM: [&str; 5] = ["/usr", "/bin", "/lib", "/lib64", "/sbin"];
/// Where programs are looked for besides the caller's own path.
const SYSTEM_PATH: [&str; 3] = ["/usr/local/bin", "/usr/bin", "/bin"];
/// Of package managers whose programs need libraries from all over them.
const STORES: [&str; 2] = ["/nix/store", "/gnu/store"];
/// Mix's variables that name a place which it reads.
const MIX_PLACES: [&str; 3] = ["MIX_HOME", "MIX_ARCHIVES", "MIX_REBAR3"];

/// What Elixir is asked; it loads nothing of a project.
pub(crate) const QUESTION: &str = r#"
IO.puts("aiex\telixir\t" <> Path.expand("../..", :code.lib_dir(:elixir)))
IO.puts("aiex\terlang\t#{:code.root_dir()}")
IO.puts("aiex\tversion\t" <> System.version())
for name <- ~w(MIX_HOME MIX_ARCHIVES MIX_REBAR3), value = System.get_env(name), do: IO.puts("aiex\t#{name}\t#{value}")
for {name, value} <- System.get_env(), do: IO.puts("aiex\t$#{name}\t" <> URI.encode(value, &(&1 in 32..126 and &1 != ?%)))
"#;

/// The caller's `PATH`.
#[derive(Debug, Clone, Default)]
pub(crate) struct SearchPath(Vec<PathBuf>);

impl SearchPath {
    pub(crate) fn new(text: &str) -> Self {
        let directories = std::env::split_paths(text)
            // a relative entry would let the project choose the program
            .filter(|directory| directory.is_absolute())
            .chain(SYSTEM_PATH.iter().map(PathBuf::from));
        Self(directories.collect())
    }

    pub(crate) fn find(&self, name: &str) -> Option<PathBuf> {
        let mut candidates = self.0.iter().map(|directory| directory.join(name));
        candidates.find(|path| !name.contains('/') && is_program(path))
    }

    /// The same inside a sandbox: `first`, then the entries that lie in what is lent.
    pub(crate) fn within(&self, first: &[PathBuf], lent: &[&Path]) -> Self {
        let system = SYSTEM.map(Path::new);
        let is_lent = |real: &PathBuf| lent.iter().chain(&system).any(|it| real.starts_with(it));
        let real = self.0.iter().filter_map(|it| it.canonicalize().ok());
        let mut path = first.to_vec();
        for directory in real.filter(is_lent) {
            if !path.contains(&directory) {
                path.push(directory);
            }
        }
        Self(path)
    }

    pub(crate) fn text(&self) -> String {
        let entries: Vec<&str> = self.0.iter().filter_map(|it| it.to_str()).collect();
        entries.join(":")
    }
}

/// An Elixir that runs without a shim.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Toolchain {
    /// Holds `elixir` and `mix`; empty where they are found by name, in a container.
    programs: PathBuf,
    /// What comes first on the `PATH` of commands.
    pub(crate) path: Vec<PathBuf>,
    /// What must be readable.
    pub(crate) directories: Vec<PathBuf>,
    /// Where Hex and rebar are, as Mix's variables.
    pub(crate) places: BTreeMap<&'static str, PathBuf>,
    /// The environment behind the shim, with the `[env]` of a `mise.toml`. It needs grants as the shell's does.
    pub(crate) variables: BTreeMap<String, String>,
}

impl Toolchain {
    /// From its files, without starting it; `None` in a container.
    pub(crate) fn elixir_version(&self) -> Option<String> {
        let application =
            std::fs::read_to_string(self.programs.parent()?.join("lib/elixir/ebin/elixir.app"))
                .ok()?;
        Some(
            application
                .split_once("{vsn,")?
                .1
                .split('"')
                .nth(1)?
                .to_owned(),
        )
    }

    /// The toolchain where the programs on the path are the real ones.
    pub(crate) fn without_asking(
        path: &SearchPath,
        variables: &BTreeMap<String, String>,
    ) -> Option<Self> {
        let home = |name: &str| {
            let real = path.find(name)?.canonicalize().ok()?;
            Some(real.parent()?.parent()?.to_owned())
        };
        let elixir = home("elixir").filter(|it| Some(it) == home("mix").as_ref())?;
        Self::of_homes(&elixir, &home("erl")?, &BTreeMap::new(), variables)
    }

    /// Reads the answer to [`QUESTION`]. A repository can choose what a version manager starts, so each place has to be
    /// what it is said to be.
    pub(crate) fn of_answer(
        answer: &str,
        project: &Path,
        variables: &BTreeMap<String, String>,
    ) -> Option<Self> {
        let told = told(answer);
        let real = |name: &str| Path::new(told.get(name)?).canonicalize().ok();
        let elixir = real("elixir")?;
        let mut toolchain = Self::of_homes(&elixir, &real("erlang")?, &told, variables)?;
        let set = told.iter().filter_map(|(name, value)| {
            let value = percent_decode_str(value).decode_utf8().ok()?;
            Some((name.strip_prefix('$')?.to_owned(), value.into_owned()))
        });
        toolchain.variables = set.collect();
        let home = variables.get("HOME").map(Path::new);
        for tool in version_file::installations(&elixir, project, home) {
            toolchain.path.push(tool.join("bin"));
            toolchain.directories.push(tool);
        }
        Some(toolchain)
    }

    fn of_homes(
        elixir: &Path,
        erlang: &Path,
        told: &BTreeMap<&str, &str>,
        variables: &BTreeMap<String, String>,
    ) -> Option<Self> {
        let is_real = elixir.join("lib/elixir/ebin/elixir.app").is_file()
            && erlang.join("releases").is_dir()
            && is_program(&erlang.join("bin/erl"));
        let place = |name: &'static str| {
            let beside_elixir = told
                .get(name)
                .and_then(|it| Path::new(it).canonicalize().ok());
            let place = beside_elixir.filter(|it| it.starts_with(elixir));
            let place = place.or_else(|| mix_place(name, variables));
            Some((name, place.filter(|it| it.is_absolute() && it.exists())?))
        };
        is_real.then(|| Self {
            programs: elixir.join("bin"),
            path: vec![elixir.join("bin"), erlang.join("bin")],
            directories: [elixir, erlang].into_iter().flat_map(needed_by).collect(),
            places: MIX_PLACES.into_iter().filter_map(place).collect(),
            variables: BTreeMap::new(),
        })
    }

    /// `elixir` or `mix`.
    pub(crate) fn program(&self, name: &str) -> PathBuf {
        self.programs.join(name)
    }
}

/// The lines of an answer to [`QUESTION`], by name.
pub(crate) fn told(answer: &str) -> BTreeMap<&str, &str> {
    let lines = answer
        .lines()
        .filter_map(|line| line.strip_prefix("aiex\t"));
    lines.filter_map(|line| line.split_once('\t')).collect()
}

/// As Mix finds it in the caller's environment.
fn mix_place(name: &str, variables: &BTreeMap<String, String>) -> Option<PathBuf> {
    let variable = |name: &str| variables.get(name).map(PathBuf::from);
    let at_home = |path: &str| Some(variable("HOME")?.join(path));
    let follows_xdg = variables
        .get("MIX_XDG")
        .is_some_and(|it| it == "1" || it == "true");
    variable(name).or_else(|| match name {
        "MIX_HOME" if follows_xdg => Some(
            variable("XDG_DATA_HOME")
                .or_else(|| at_home(".local/share"))?
                .join("mix"),
        ),
        "MIX_HOME" => at_home(".mix"),
        _ => None,
    })
}

/// An installation, with the libraries that its package manager keeps beside it.
fn needed_by(home: &Path) -> Vec<PathBuf> {
    if SYSTEM.iter().any(|system| home.starts_with(system)) {
        return Vec::new();
    }
    if let Some(store) = STORES.iter().find(|store| home.starts_with(store)) {
        return vec![store.into()];
    }
    let mut needed = vec![home.to_owned()];
    if let Some(cellar) = home.ancestors().find(|it| it.ends_with("Cellar")) {
        needed.extend(["Cellar", "opt", "lib"].map(|name| cellar.with_file_name(name)));
    } else if let Some(lib) = home.parent().filter(|it| it.ends_with("lib")) {
        let conda = lib.parent().filter(|it| it.join("conda-meta").is_dir());
        needed.push(conda.unwrap_or(lib).to_owned());
    }
    needed.retain(|directory| directory.is_dir());
    needed
}

pub(crate) fn is_program(path: &Path) -> bool {
    path.metadata()
        .is_ok_and(|meta| meta.is_file() && meta.permissions().mode() & 0o111 != 0)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    /// Elixir and Erlang below `installs`, a shim, and a secret; gives the real path of the home.
    fn home(place: &Path) -> PathBuf {
        for name in [
            "installs/elixir/1.19/bin/elixir",
            "installs/elixir/1.19/bin/mix",
            "installs/elixir/1.19/lib/elixir/ebin/elixir.app",
            "installs/elixir/1.19/.mix/archives/hex",
            "installs/erlang/28/bin/erl",
            "installs/erlang/28/releases/28",
            "installs/nodejs/22.1/bin/node",
            "shims/elixir",
            "shims/mix",
            ".ssh/key",
        ] {
            let path = place.join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(&path, "#!/bin/sh\n").unwrap();
            fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
        }
        place.canonicalize().unwrap()
    }

    fn answered(home: &Path, elixir: &str, mix_home: &str) -> Option<Toolchain> {
        let at = home.display();
        let answer = format!(
            "a warning\naiex\telixir\t{at}/{elixir}\naiex\terlang\t{at}/installs/erlang/28\naiex\tMIX_HOME\t{at}/{mix_home}\n"
        );
        Toolchain::of_answer(&answer, &home.join("shop"), &BTreeMap::new())
    }

    #[test]
    fn only_shims_are_asked() {
        let place = tempfile::tempdir().unwrap();
        let home = home(place.path());
        let found =
            |path: String| Toolchain::without_asking(&SearchPath::new(&path), &BTreeMap::new());
        let real = format!(
            "bin:{0}/installs/elixir/1.19/bin:{0}/installs/erlang/28/bin",
            home.display()
        );
        let lent = ["installs/elixir/1.19", "installs/erlang/28"].map(|it| home.join(it));
        assert_eq!(found(real.clone()).unwrap().directories, lent);
        assert_eq!(found(format!("{}/shims:{real}", home.display())), None);
    }

    #[test]
    fn an_answer_lends_installations_and_nothing_else() {
        let place = tempfile::tempdir().unwrap();
        let home = home(place.path());
        let versions = "nodejs 22.1 # assets\r\nruby 3\nssh ../../.ssh\n";
        fs::write(home.join(".tool-versions"), versions).unwrap();
        let found = answered(&home, "installs/elixir/1.19", "installs/elixir/1.19/.mix").unwrap();
        assert_eq!(
            found.places["MIX_HOME"],
            home.join("installs/elixir/1.19/.mix")
        );
        assert_eq!(found.directories[2..], [home.join("installs/nodejs/22.1")]);
        let lying = answered(
            &home,
            "installs/elixir/1.19",
            "installs/elixir/1.19/../../../.ssh",
        );
        assert!(lying.unwrap().places.is_empty());
        assert_eq!(answered(&home, ".ssh", ".ssh"), None);
    }

    #[test]
    fn the_path_inside_keeps_what_is_lent() {
        let place = tempfile::tempdir().unwrap();
        let home = home(place.path());
        let node = home.join("installs/nodejs");
        let path = SearchPath::new(&format!(
            "{}/shims:{}/22.1/bin",
            home.display(),
            node.display()
        ));
        let inside = path.within(&["/first".into()], &[&node]).text();
        assert!(
            inside.starts_with(&format!("/first:{}/22.1/bin:/usr/", node.display())),
            "{inside}"
        );
    }
}
