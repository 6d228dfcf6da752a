//! Names and files of projects. That Mix takes them, without a warning, is shown in `tests/suite/mix.rs`.

use super::*;
use aiex_graph::module_path;

fn wanted(app: &str, shape: ProjectShape) -> ProjectRequest<'_> {
    ProjectRequest {
        app,
        module: None,
        shape,
        umbrella: None,
    }
}

fn paths(project: &GeneratedProject) -> Vec<&str> {
    let files = project.files.iter();
    files.map(|file| file.path.as_str()).collect()
}

#[test]
fn the_files_are_those_of_mix_new() {
    let project = create(&wanted("my_shop", ProjectShape::Supervised)).expect("a project");
    assert_eq!(project.module, "MyShop");
    let expected = [
        "README.md",
        "mix.exs",
        ".formatter.exs",
        ".gitignore",
        "lib/my_shop.ex",
        "lib/my_shop/application.ex",
        "test/test_helper.exs",
        "test/my_shop_test.exs",
    ];
    assert_eq!(paths(&project), expected);
    let umbrella = create(&wanted("shop", ProjectShape::Umbrella)).expect("a project");
    let expected = [
        "README.md",
        "mix.exs",
        ".formatter.exs",
        ".gitignore",
        "config/config.exs",
    ];
    assert_eq!(paths(&umbrella), expected);
    assert_eq!(umbrella.directories, ["apps"]);
}

#[test]
fn a_module_of_another_name_has_its_own_path() {
    let named = ProjectRequest {
        module: Some("Acme.HTTPShop"),
        ..wanted("shop", ProjectShape::Library)
    };
    let project = create(&named).expect("a project");
    assert!(
        paths(&project).contains(&"test/acme/http_shop_test.exs"),
        "{project:?}"
    );
    let mix = &project.files[1].content;
    assert!(
        mix.contains("app: :shop,") && mix.starts_with("defmodule Acme.HTTPShop.MixProject"),
        "{mix}"
    );
}

#[test]
fn refuses_the_names_that_mix_refuses() {
    for app in [
        "", "Shop", "1shop", "my-shop", "shöp", "_shop", "a b", "ex_unit", "ssl", "run", "hex",
    ] {
        let error = create(&wanted(app, ProjectShape::Library)).expect_err(app);
        assert!(
            matches!(error, Error::BadApplicationName { .. }),
            "{app}: {error}"
        );
    }
    // no application, but modules of Elixir
    for app in ["enum", "string", "gen_server"] {
        let error = create(&wanted(app, ProjectShape::Library)).expect_err(app);
        assert!(
            matches!(
                error,
                Error::NewModule(module_path::Error::BadModuleName { .. })
            ),
            "{app}: {error}"
        );
    }
}
