//! Tests for code that uses a database, against stand-ins for Ecto: created, measured and updated.

use crate::mix::project::Project;
use aiex_analysis::measurement::{self, Fate, Measurement, MeasurementRequest};
use aiex_analysis::refactor::apply;
use aiex_analysis::test_gen::{self, Observation, TestProposal, Today};

const ORDERS: &str = "lib/shop/orders.ex";
/// What the graph is made of; Ecto would be a dependency.
const SOURCES: [(&str, &str); 4] = [
    (ORDERS, include_str!("stored/orders.ex")),
    ("lib/shop/order.ex", include_str!("stored/order.ex")),
    ("lib/shop/repos.ex", include_str!("stored/repos.ex")),
    ("test/support/support.ex", include_str!("stored/support.ex")),
];
const MIX: &str = r#"defmodule Shop.MixProject do
  use Mix.Project
  def project, do: [app: :shop, version: "0.1.0", elixirc_paths: ["lib", "test/support"]]
  def application, do: [mod: {Shop.Application, []}, extra_applications: [:ex_unit]]
end
"#;

fn shop() -> Project {
    let project = Project::new("shop");
    project.write("mix.exs", MIX);
    project.write("lib/ecto.ex", include_str!("stored/ecto.ex"));
    for (path, text) in SOURCES {
        project.write(path, text);
    }
    project
}

fn paths(more: &str) -> Vec<&str> {
    SOURCES.iter().map(|it| it.0).chain([more]).collect()
}

fn probed(project: &Project, proposal: &TestProposal) -> Vec<Observation> {
    test_gen::read_observations(&project.script(&test_gen::probe_script(proposal)))
}

fn measured(project: &Project, wanted: &MeasurementRequest) -> Measurement {
    let found = measurement::read(wanted, &project.script(&measurement::script(wanted)));
    assert_eq!((&found.stopped, found.left), (&None, 0));
    found
}

#[test]
fn a_context_gets_tests_with_the_projects_case_and_fixtures() {
    // Its test helper leaves the repos in the mode in which every write is committed.
    let project = shop();
    let (graph, sources) = project.graph(&paths("mix.exs"));
    let proposal = test_gen::propose(&graph, &sources, "Shop.Orders").expect("a proposal");
    let seen = probed(&project, &proposal);
    let proposal = test_gen::with_observations(proposal, &seen);
    let all: Vec<String> = proposal.tests.iter().map(|it| it.id.clone()).collect();
    let tried = test_gen::render(&proposal, &all);
    project.write(&proposal.path, &tried);
    project.check_formatted(&proposal.path);
    let passed = test_gen::filter(&proposal, &project.results(&proposal.path, 0, 1), 1);
    assert_eq!(passed.dropped, [], "{tried}");
    let missing = "assert_raise Ecto.NoResultsError, fn -> Orders.get_order!(-1) end";
    assert!(tried.contains(missing), "{tried}");
    for never in [
        "~D[",
        "~U[",
        "get_order!(1)",
        "archive(",
        "export(",
        "copy(",
    ] {
        assert!(!tried.contains(never), "{never} in\n{tried}");
    }
    for (at, _) in tried.match_indices("id == ") {
        let compared = &tried[at + "id == ".len()..];
        assert!(compared.starts_with(char::is_lowercase), "{tried}");
    }
    let mut of_first = proposal.tests.iter().filter(|it| it.function == "first/0");
    assert!(
        of_first.all(|it| !(it.name.contains("another") && it.body.contains(".id =="))),
        "which of two rows comes first is up to the database:\n{tried}"
    );

    project.remove(&proposal.path);
    let wanted = MeasurementRequest {
        candidates: Some(tried),
        budget_ms: 600_000,
        ..MeasurementRequest::of_proposal(&graph, &sources, &proposal, 80).expect("functions")
    };
    let found = measured(&project, &wanted);
    let (kept, _) = test_gen::judge(&proposal, &passed, &found).expect("a score");
    let written = test_gen::render(&proposal, &kept.kept);
    for part in [
        "  use Shop.Transactional\n\n  import Shop.Rows\n\n  alias Shop.Order\n  alias Shop.Orders\n  alias Shop.Store\n",
        "assert Enum.map(result, & &1.id) == [order.id]",
        "assert {:ok, %Order{} = order} = Orders.create_order(attrs)",
        "gives an invalid changeset for a taken number",
        "assert Enum.sort(Keyword.keys(changeset.errors)) == [:number, :total]",
        "assert stored_order.total == 8",
        "refute Store.reload(order)",
    ] {
        assert!(written.contains(part), "no {part} in\n{written}");
    }
    project.write(&proposal.path, &written);
    project.mix(&["test", "--warnings-as-errors", &proposal.path]);
    values_follow_a_change(&project, &proposal.path);
    assert!(!project.has("committed") && !project.has("exported"));
}

fn values_follow_a_change(project: &Project, path: &str) {
    project.write(ORDERS, &project.read(ORDERS).replace("+ 100", "+ 2000"));
    let (graph, sources) = project.graph(&paths(path));
    let recorded = test_gen::recorded(&graph, &sources, "Shop.Orders");
    let seen = probed(project, &test_gen::trial("Shop.Orders", path, &recorded));
    let compared = test_gen::compare(&graph, &sources, "Shop.Orders", recorded, &seen);
    for it in &compared {
        let expected = match it.recorded.function.as_str() {
            "revenue/0" => Today::Changed,
            _ => Today::Same,
        };
        assert_eq!(it.today, expected, "{it:?}");
    }
    let splices = &test_gen::updates(&compared, false)[path];
    let updated = apply(&sources[path], splices).expect("splices fit");
    assert!(updated.contains("Orders.revenue() == 2042"), "{updated}");
    project.write(path, &updated);
    project.mix(&["test", path]);
}

#[test]
fn a_repo_that_a_mutant_took_down_comes_back_with_its_sandbox() {
    let project = shop();
    let helper = "ExUnit.start()\nEcto.Adapters.SQL.Sandbox.mode(Shop.Store, :manual)\n";
    project.write("test/test_helper.exs", helper);
    project.write(
        "lib/fuse.ex",
        "defmodule Fuse do\n  def whole?, do: Enum.all?([true])\nend\n",
    );
    let test = r#"defmodule FuseTest do
  use ExUnit.Case

  test "holds" do
    unless Fuse.whole?(), do: Application.stop(:shop)
    assert_raise DBConnection.OwnershipError, &Shop.Orders.seed/0
  end
end
"#;
    project.write("test/fuse_test.exs", test);
    let (graph, sources) = project.graph(&["lib/fuse.ex", "test/fuse_test.exs"]);
    let wanted = MeasurementRequest {
        budget_ms: 600_000,
        ..MeasurementRequest::of_module(&graph, &sources, "Fuse", 10).expect("functions")
    };
    assert_eq!(measured(&project, &wanted).kills().0, 1);
    assert!(!project.has("committed"));
}

#[test]
fn files_that_are_measured_together_keep_their_mutants_and_lines_apart() {
    let project = Project::new("shop");
    let paths = ["lib/a.ex", "lib/b.ex"];
    for (path, module) in paths.iter().zip(["A", "B"]) {
        let name = module.to_lowercase();
        project.write(
            path,
            &format!("defmodule {module} do\n  def {name}(n), do: n + n\nend\n"),
        );
    }
    let test =
        "defmodule T do\n  use ExUnit.Case\n  test \"both\", do: assert(A.a(3) && B.b(3))\nend\n";
    let (graph, sources) = project.graph(&paths);
    let wanted = MeasurementRequest {
        candidates: Some(test.to_owned()),
        budget_ms: 600_000,
        ..MeasurementRequest::of_files(&graph, &sources, &paths, 10).expect("functions")
    };
    let found = measured(&project, &wanted);
    let fates: Vec<Fate> = found.mutants.iter().map(|it| it.fate).collect();
    assert_eq!(fates, [Fate::Survived, Fate::Survived]);
    assert_eq!(found.tests[0].lines, [0, 1]);
}
