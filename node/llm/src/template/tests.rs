//! Templates are strict, small and byte-stable.

use super::*;

fn in_this_process() -> Templates {
    let templates = Templates::built_in().unwrap();
    templates.render_own_with(RenderJob::run_unbounded);
    templates
}

fn context() -> PromptContext {
    PromptContext {
        project: "shop".into(),
        elixir_requirement: "~> 1.14".into(),
        umbrella: true,
        target: "Shop.Cart".into(),
        facts: "Shop.Cart.total/1 sums <prices> & \"tax\" \\\\ {{ not_a_variable }}".into(),
        description: "keeps orders".into(),
        may_edit: true,
        whole_files: true,
    }
}

#[test]
fn every_template_renders_with_a_full_and_with_an_empty_context() {
    let templates = in_this_process();
    for name in Templates::names() {
        let full = templates.render(name, &context()).unwrap();
        let empty = templates.render(name, &PromptContext::default()).unwrap();
        assert!(
            full.contains("shop, an umbrella, Elixir ~> 1.14."),
            "{full}"
        );
        assert!(empty.contains("Project: unnamed."), "{empty}");
        assert!(!empty.contains("Change files only"), "{empty}");
        assert!(!full.contains("\n\n\n"), "{full:?}");
    }
}

#[test]
fn standing_text_is_small() {
    let templates = in_this_process();
    for name in Templates::names() {
        let standing = PromptContext {
            may_edit: true,
            ..PromptContext::default()
        };
        let bytes = templates.render(name, &standing).unwrap().len();
        assert!(bytes <= 2_048, "{name} has {bytes} bytes");
    }
}

#[test]
fn facts_are_carried_exactly_and_never_rendered() {
    let text = in_this_process().render("explain", &context()).unwrap();
    assert!(text.contains(&context().facts), "{text}");
    assert!(text.contains("`\\\\`"), "{text}");
}

#[test]
fn equal_contexts_give_equal_bytes() {
    let (one, two) = (in_this_process(), in_this_process());
    for name in Templates::names() {
        assert_eq!(
            one.render(name, &context()).unwrap(),
            two.render(name, &context()).unwrap()
        );
    }
}

#[test]
fn an_undefined_variable_and_an_unknown_name_are_errors() {
    let templates = in_this_process();
    templates.replace(one("ask", "{{ projekt }}"));
    let error = templates.render("ask", &context()).unwrap_err();
    assert_eq!(error.kind, ErrorKind::Template);
    assert!(error.message.contains("undefined"), "{error}");
    assert_eq!(
        templates.render("poem", &context()).unwrap_err().kind,
        ErrorKind::Template
    );
}

const RUNAWAY: &str =
    "{% for a in range(9999) %}{% for b in range(9999) %}x{% endfor %}{% endfor %}";

fn one(name: &str, source: &str) -> BTreeMap<String, String> {
    [(name.to_owned(), source.to_owned())].into()
}

#[test]
fn a_runaway_template_runs_out_of_fuel() {
    let templates = in_this_process();
    templates.replace(one("ask", RUNAWAY));
    let error = templates.render("ask", &context()).unwrap_err();
    assert!(error.message.contains("fuel"), "{error}");
}

#[test]
fn a_clusters_own_template_stands_in_every_clone_until_it_is_gone() {
    let templates = in_this_process();
    let (elsewhere, before) = (templates.clone(), templates.render("ask", &context()));
    templates.replace(one("elixir", "We write {{ project }}."));
    let ask = elsewhere.render("ask", &context()).unwrap();
    assert!(ask.starts_with("We write shop."), "{ask}");
    templates.replace(one("explain", "{% if %}"));
    assert_eq!(elsewhere.render("ask", &context()), before);
    templates.replace(BTreeMap::new());
    assert_eq!(elsewhere.render("ask", &context()), before);
}

#[test]
fn a_template_that_would_fail_later_is_refused_now() {
    let long = "x".repeat(TEMPLATE_BYTES_MAX + 1);
    let swollen = "{% for a in range(4000) %}{{ project }}{% endfor %}".to_owned();
    for (name, source, reason) in [
        ("ask", "{% if project %}", "ask"),
        ("ask", "{{ projekt }}", "undefined"),
        // only where the project is known
        (
            "ask",
            "{% if project %}{{ projekt }}{% endif %}",
            "undefined",
        ),
        ("elixir", "{% include \"ask\" %}", "cannot be rendered"),
        ("ask", RUNAWAY, "fuel"),
        ("ask", long.as_str(), "bytes"),
        ("poem", "x", "no template"),
    ] {
        let error = in_this_process().check(&one(name, source)).unwrap_err();
        assert!(error.message.contains(reason), "{source:.40}: {error}");
    }
    assert_eq!(in_this_process().check(&one("ask", &swollen)), Ok(()));
}

#[test]
fn a_clusters_own_template_is_never_run_without_a_renderer() {
    let templates = Templates::built_in().unwrap();
    assert!(templates.render("ask", &context()).is_ok());
    templates.replace(one("ask", "plain text"));
    assert!(templates.render("ask", &context()).is_err());
}

#[test]
fn each_task_has_its_template() {
    let task = Task::Explain {
        target: "Shop".into(),
    };
    let name = Templates::name_for(&task).unwrap();
    assert!(Templates::names().any(|known| known == name));
    assert_eq!(Templates::name_for(&Task::Undo { turn: 0 }), None);
}
