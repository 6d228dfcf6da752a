//! The files of a new project, from the Mix projects in `templates`. They call it `my_app` and `MyApp`.

/// Path and text of each file.
type Files = Vec<(String, String)>;

/// An application; `path` is that of its module below `lib`.
pub(super) fn application(path: &str, umbrella: Option<&str>, is_supervised: bool) -> Files {
    let mut mix = MIX.to_owned();
    if let Some(up) = umbrella {
        mix = mix.replace(BELOW_SHARED, &(SHARED.replace("<up>", up) + BELOW_SHARED));
    }
    if is_supervised {
        mix = mix.replace(BEFORE_START, &format!("{BEFORE_START}{START}"));
    }
    let mut files = vec![
        ("README.md".to_owned(), README.to_owned()),
        ("mix.exs".to_owned(), mix),
        (".formatter.exs".to_owned(), FORMATTER.to_owned()),
        (
            ".gitignore".to_owned(),
            format!("{IGNORED}{IGNORED_PACKAGE}"),
        ),
        (format!("lib/{path}.ex"), MODULE.to_owned()),
    ];
    if is_supervised {
        files.push((format!("lib/{path}/application.ex"), APPLICATION.to_owned()));
    }
    files.push((
        "test/test_helper.exs".to_owned(),
        "ExUnit.start()\n".to_owned(),
    ));
    files.push((format!("test/{path}_test.exs"), TEST.to_owned()));
    files
}

/// A supervised application that serves HTTP with Plug.
pub(super) fn web(path: &str, umbrella: Option<&str>) -> Files {
    let mut files = application(path, umbrella, true);
    for (_, text) in &mut files {
        *text = match text.as_str() {
            README => WEB_README.to_owned(),
            APPLICATION => WEB_APPLICATION.to_owned(),
            other => other.replace(NO_DEPENDENCIES, WEB_DEPENDENCIES),
        };
    }
    files.push((format!("lib/{path}/router.ex"), ROUTER.to_owned()));
    files.push((
        format!("test/{path}/router_test.exs"),
        ROUTER_TEST.to_owned(),
    ));
    files
}

/// An umbrella without applications.
pub(super) fn umbrella() -> Files {
    [
        ("README.md", UMBRELLA_README),
        ("mix.exs", UMBRELLA_MIX),
        (".formatter.exs", UMBRELLA_FORMATTER),
        (".gitignore", IGNORED),
        ("config/config.exs", UMBRELLA_CONFIG),
    ]
    .map(|(path, text)| (path.to_owned(), text.to_owned()))
    .into()
}

const README: &str = include_str!("../../templates/app/README.md");
/// The oldest Elixir that is supported, so that a colleague with an older one than here can take part.
const MIX: &str = include_str!("../../templates/app/mix.exs");
/// What an application shares with its umbrella, `<up>` from here.
const SHARED: &str = r#"      build_path: "<up>/_build",
      config_path: "<up>/config/config.exs",
      deps_path: "<up>/deps",
      lockfile: "<up>/mix.lock",
"#;
const BELOW_SHARED: &str = "      elixir: ";

const BEFORE_START: &str = "[:logger]";
const START: &str = ",\n      mod: {MyApp.Application, []}";

const FORMATTER: &str = include_str!("../../templates/app/.formatter.exs");
const IGNORED: &str = include_str!("../../templates/app/.gitignore");
const IGNORED_PACKAGE: &str = "\n# The package, built by `mix hex.build`\nmy_app-*.tar\n";

const MODULE: &str = include_str!("../../templates/app/lib/my_app.ex");
const APPLICATION: &str = include_str!("../../templates/app/lib/my_app/application.ex");
const TEST: &str = include_str!("../../templates/app/test/my_app_test.exs");
const UMBRELLA_README: &str = include_str!("../../templates/umbrella/README.md");
/// An application may have the umbrella's name, so the modules of their projects differ.
const UMBRELLA_MIX: &str = include_str!("../../templates/umbrella/mix.exs");
const UMBRELLA_FORMATTER: &str = include_str!("../../templates/umbrella/.formatter.exs");
const UMBRELLA_CONFIG: &str = include_str!("../../templates/umbrella/config/config.exs");

const NO_DEPENDENCIES: &str = "defp deps do\n    []";
const WEB_DEPENDENCIES: &str =
    "defp deps do\n    [\n      {:bandit, \"~> 1.5\"},\n      {:plug, \"~> 1.16\"}\n    ]";
const WEB_README: &str = include_str!("../../templates/web/README.md");
const WEB_APPLICATION: &str = include_str!("../../templates/web/application.ex");
const ROUTER: &str = include_str!("../../templates/web/router.ex");
const ROUTER_TEST: &str = include_str!("../../templates/web/router_test.exs");
