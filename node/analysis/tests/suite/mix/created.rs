//! New modules and projects: formatted, compiled without warnings, and their tests pass.

use crate::mix::project::{self, Project};
use aiex_analysis::module_gen::{
    self, Field, GeneratedModule, ModuleKind, ModuleRequest, Neighbour, ProjectConventions,
};
use aiex_analysis::project_gen::{self, ProjectShape};
use aiex_analysis::{CodeGraph, analyze_file};
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A module; fields as they are typed.
fn made(
    kind: ModuleKind,
    name: &str,
    description: &str,
    fields: &[String],
    surroundings: &ProjectConventions,
) -> GeneratedModule {
    let fields: Vec<Field> = fields
        .iter()
        .map(|field| Field::parse(field).expect("a field"))
        .collect();
    let wanted = ModuleRequest {
        kind,
        name,
        description,
        fields: &fields,
    };
    module_gen::create(&wanted, surroundings).expect("generated")
}

/// One field of each type, then more of them, up to `count`.
fn fields(count: usize) -> Vec<String> {
    let types = [
        "string",
        "integer",
        "float",
        "boolean",
        "date",
        "time",
        "time_usec",
        "naive_datetime",
        "naive_datetime_usec",
        "utc_datetime",
        "utc_datetime_usec",
        "map",
        "binary",
        "uuid",
        "array:integer",
    ];
    (0..count)
        .map(|at| format!("field_{at}:{}", types[at % types.len()]))
        .collect()
}

#[test]
fn every_kind_of_module_compiles_is_formatted_and_passes() {
    let project = Project::new("shop");
    let description =
        "Sums up \"things\" such as #{this}.\n\nSecond paragraph with a \\ and \"\"\" inside.";
    let around = ProjectConventions::among(vec![Neighbour {
        module: "Shop".into(),
        path: "lib/shop.ex".into(),
    }]);
    let longest = format!("Shop.{}", "Abcdef".repeat(6));
    // a schema needs Ecto, which no test fetches
    let kinds = ModuleKind::ALL
        .into_iter()
        .filter(|kind| *kind != ModuleKind::Schema);
    for (at, kind) in kinds.enumerate() {
        let last = format!("{longest}.{}{at}", "Abcd".repeat(6));
        for (name, text) in [
            (format!("Shop.Longer{kind:?}Part"), description),
            (format!("Top{kind:?}Part"), ""),
            (last, ""),
        ] {
            project.write_module(&made(kind, &name, text, &[], &around));
        }
    }
    for count in [1, 3, 40] {
        let name = format!("Shop.With{count}");
        project.write_module(&made(
            ModuleKind::Struct,
            &name,
            "",
            &fields(count),
            &around,
        ));
    }
    project.mix(&["format", "--check-formatted"]);
    project.mix(&["test", "--warnings-as-errors"]);
}

/// What Ecto exports to the formatter of a project that depends on it.
const ECTO_FORMATTER: &str = "[\n  inputs: [\"lib/**/*.ex\", \"test/**/*.exs\"],\n  locals_without_parens: [field: 2, field: 3, timestamps: 1]\n]\n";

#[test]
fn the_templates_are_mix_projects_that_pass_as_they_are() {
    let copy = tempfile::tempdir().expect("a directory");
    let templates = concat!(env!("CARGO_MANIFEST_DIR"), "/generation/templates/.");
    let copied = std::process::Command::new("cp")
        .args(["-r", templates])
        .arg(copy.path())
        .status();
    assert!(copied.expect("cp").success());
    let (app, umbrella) = (copy.path().join("app"), copy.path().join("umbrella"));
    project::mix_in(&umbrella, &["format", "--check-formatted"]);
    project::mix_in(&app, &["format", "--check-formatted"]);
    project::mix_in(&app, &["compile", "--warnings-as-errors"]);
    assert_eq!(project::passed_in(&app, &[]), 15);
}

#[test]
fn schemas_are_formatted() {
    let project = Project::new("shop");
    project.write(".formatter.exs", ECTO_FORMATTER);
    let mix = "defmodule M do\n  def deps, do: [{:ecto, \"~> 3.0\"}]\nend\n".to_owned();
    let graph = CodeGraph::build(&[Arc::new(analyze_file("mix.exs", &mix))]);
    let surroundings =
        ProjectConventions::read(&graph, &BTreeMap::from([("mix.exs".to_owned(), mix)]));
    for count in [0, 1, 2, 3, 4, 5, 6, 7, 40] {
        let fields = fields(count);
        let name = format!("Shop.Schema{count}");
        project.write_module(&made(ModuleKind::Schema, &name, "", &fields, &surroundings));
    }
    project.mix(&["format", "--check-formatted"]);
}

#[test]
fn projects_compile_are_formatted_and_pass() {
    let place = tempfile::tempdir().expect("a directory");
    let umbrella = create_project(place.path(), "acme", ProjectShape::Umbrella, None);
    create_project(
        &umbrella.join("apps"),
        "stall",
        ProjectShape::Library,
        Some("../.."),
    );
    create_project(
        &umbrella.join("apps"),
        "till",
        ProjectShape::Supervised,
        Some("../.."),
    );
    let alone = create_project(place.path(), "my_shop", ProjectShape::Supervised, None);
    for (project, tests) in [(umbrella, 4), (alone, 2)] {
        project::mix_in(&project, &["format", "--check-formatted"]);
        assert_eq!(project::passed_in(&project, &[]), tests);
    }
}

/// Writes a project and gives its directory.
fn create_project(above: &Path, app: &str, shape: ProjectShape, umbrella: Option<&str>) -> PathBuf {
    let wanted = project_gen::ProjectRequest {
        app,
        module: None,
        shape,
        umbrella,
    };
    let made = project_gen::create(&wanted).expect("a project");
    let root = above.join(app);
    for directory in &made.directories {
        fs::create_dir_all(root.join(directory)).expect("a directory");
    }
    for file in &made.files {
        let path = root.join(&file.path);
        fs::create_dir_all(path.parent().expect("a parent")).expect("directories");
        fs::write(path, &file.content).expect("written");
    }
    root
}

#[test]
fn camelize_agrees_with_elixir() {
    let names = ["shop", "my_shop", "shop_2", "shop2_web", "a__b", "shop_"];
    let script = format!("for n <- {names:?}, do: IO.puts(Macro.camelize(n))");
    let got = names.map(project_gen::camelize);
    assert_eq!(
        got,
        project::elixir(&script).lines().collect::<Vec<_>>()[..]
    );
}
