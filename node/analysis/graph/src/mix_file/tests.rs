//! What is read of `mix.exs` files as people write them.

use super::*;
use aiex_reading::analyze_file;
use std::sync::Arc;

fn project(options: &str) -> MixFile {
    read_mix_file(&format!(
        "defmodule Shop.MixProject do\n  use Mix.Project\n  @app :till\n  def project do\n    [{options}]\n  end\nend\n"
    ))
}

#[test]
fn an_application_has_a_name_where_one_is_written() {
    for (options, expected) in [
        ("app: :shop, version: \"1\"", Some("shop")),
        ("version: \"1\", app: :shop", Some("shop")),
        ("app: @app", Some("till")),
        ("app: @missing", None),
        ("app: name()", None),
        ("# app: :old,\n", None),
        ("description: \"app: :shop\"", None),
        ("deps: [{:jason, \"~> 1.0\", app: :other}]", None),
    ] {
        let name = project(options).application.map(|(name, _)| name);
        assert_eq!(name.as_deref(), expected, "{options}");
    }
    let short = read_mix_file("defmodule A do\n  def project, do: [app: :shop]\nend");
    assert_eq!(short.application, Some(("shop".to_owned(), 2)));
    let merged =
        read_mix_file("defmodule A do\n  def project do\n    [app: :shop] ++ rest()\n  end\nend");
    assert_eq!(merged.application, Some(("shop".to_owned(), 3)));
    assert_eq!(read_mix_file("this is [ no elixir"), MixFile::default());
}

#[test]
fn an_umbrella_says_where_its_applications_are() {
    for (options, expected) in [
        ("apps_path: \"apps\"", Some("apps")),
        (
            "apps_path: \"packages/elixir\", version: \"1\"",
            Some("packages/elixir"),
        ),
        ("apps_path: places()", None),
        ("# apps_path: \"apps\",\n", None),
        ("app: :shop", None),
    ] {
        assert_eq!(project(options).apps_path.as_deref(), expected, "{options}");
    }
}

#[test]
fn dependencies_by_path_are_told_from_others() {
    let mix = read_mix_file(
        r#"defmodule Web.MixProject do
  def project, do: [app: :web, deps: deps()]

  defp deps do
    [
      {:core, path: "../core"},
      {:till, "~> 1.0", [path: "../till", override: true]},
      # {:old, path: "../old"}
      {:stall, in_umbrella: true},
      {:plug, "~> 1.0", only: :dev}
    ]
  end
end"#,
    );
    let found: Vec<(&str, &str, u32)> = mix
        .path_dependencies
        .iter()
        .map(|it| (it.name.as_str(), it.path.as_str(), it.line))
        .collect();
    assert_eq!(found, [("core", "../core", 6), ("till", "../till", 7)]);
}

#[test]
fn a_file_belongs_to_the_nearest_mix_file_above() {
    let mix = |name: &str| format!("defmodule M do\n  def project, do: [app: :{name}]\nend\n");
    let umbrella = "defmodule M do\n  def project, do: [apps_path: \"apps\"]\nend\n".to_owned();
    let sources: BTreeMap<String, String> = [
        ("mix.exs", umbrella),
        ("config/config.exs", String::new()),
        ("apps/lib/mix.exs", mix("lib")),
        ("apps/lib/lib/a.ex", String::new()),
        ("apps/shop/mix.exs", mix("shop")),
        ("apps/shop/web/deep/b.ex", String::new()),
        ("apps/shop/test/fixtures/own/mix.exs", mix("own")),
        ("apps/shop/test/fixtures/own/c.ex", String::new()),
        ("apps/shopping.ex", String::new()),
    ]
    .map(|(path, text)| (path.to_owned(), text))
    .into();
    let files = sources
        .iter()
        .map(|(path, text)| Arc::new(analyze_file(path, text)));
    let graph = CodeGraph::build(&files.collect::<Vec<_>>());
    let found = applications(&graph, &sources);
    for (path, expected) in [
        ("mix.exs", None),
        ("config/config.exs", None),
        ("apps/lib/lib/a.ex", Some("lib")),
        ("apps/shop/mix.exs", Some("shop")),
        ("apps/shop/web/deep/b.ex", Some("shop")),
        ("apps/shop/test/fixtures/own/c.ex", Some("own")),
        ("apps/shopping.ex", None),
    ] {
        assert_eq!(found.get(path).map(String::as_str), expected, "{path}");
    }
}

#[test]
fn what_lies_above_the_project_is_outside() {
    for (file, path, expected) in [
        ("mix.exs", "../core", true),
        ("web/mix.exs", "../core", false),
        ("web/mix.exs", "../../core", true),
        ("web/mix.exs", "./vendor/../../core", false),
        ("mix.exs", "vendor/core", false),
        ("mix.exs", "/srv/../core", false),
    ] {
        assert_eq!(leaves(file, path), expected, "{file}: {path}");
    }
}

#[test]
fn packages_come_from_elsewhere() {
    let mix = project(
        "elixir: \"~> 1.14\", deps: [{:ecto_sql, \"~> 3.0\"}, {:core, path: \"../core\"}, {:web, in_umbrella: true}, {:jason, git: \"x\"}]",
    );
    assert_eq!(mix.packages, ["ecto_sql", "jason"]);
    assert_eq!(mix.elixir.as_deref(), Some("~> 1.14"));
}

#[test]
fn preferred_environments_are_found_wherever_their_list_is() {
    const LIST: &str = "[precommit: :test, \"test.ci\": :ci]";
    for code in [
        format!("def cli, do: [preferred_envs: {LIST}, docs: :dev]"),
        format!("@envs {LIST}\ndef project, do: [app: :a, preferred_cli_env: @envs]"),
        format!("def cli, do: [preferred_envs: envs()]\ndefp envs, do: {LIST}"),
    ] {
        let found = read_mix_file(&format!("defmodule A do\n{code}\nend")).preferred_environments;
        let found = Vec::from_iter(found.iter().map(|(task, it)| format!("{task}={it}")));
        assert_eq!(found, ["precommit=test", "test.ci=ci"], "{code}");
    }
}

#[test]
fn paths_are_found_in_a_list_that_is_joined_to_the_project() {
    let mix = read_mix_file(
        "defmodule A do\n  def project, do: [version: \"1\"] ++ paths()\n  defp paths, do: [apps_path: \"apps\", build_path: \"out\"]\nend",
    );
    assert_eq!(mix.apps_path.as_deref(), Some("apps"));
    assert_eq!(mix.build_path.as_deref(), Some("out"));
}
