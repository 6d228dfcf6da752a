//! A prompt template cannot harm the node that renders it.

use crate::security::harness::{Company, Words, assert_has};
use aiex_scripted_provider::{Script, ScriptedProvider, Step};
use anyhow::Result;

const DOUBLING: &str = "{% set ns = namespace(text='x') %}{% for i in range(40) %}{% set ns.text = ns.text ~ ns.text %}{% endfor %}";

#[test]
fn a_template_that_needs_too_much_is_refused_and_the_node_goes_on() -> Result<()> {
    let company = Company::start(1, "")?;
    let long_text = format!(
        "{{% for i in range(9999) %}}{}{{% endfor %}}",
        "x".repeat(60_000)
    );
    for (source, reason) in [
        (DOUBLING, "128 MiB"),
        ("{{ 'a\\nb' | indent(99999999999) }}", "128 MiB"),
        (&long_text, "128 MiB"),
        // Constants are computed while the template is parsed.
        (
            "{% if false %}{{ 'x' * 99999999 ~ 'y' * 99999999 }}{% endif %}",
            "128 MiB",
        ),
        (
            "{% set ns = namespace(tree=1) %}{% for i in range(60) %}{% set ns.tree = [ns.tree, ns.tree] %}{% endfor %}{{ ns.tree }}",
            "it needs more than",
        ),
    ] {
        company.write("ask.j2", source)?;
        assert_has(&company.admin.ends(1, "set template ask ask.j2")?, reason);
    }

    company.write(
        "ask.j2",
        "{% macro item(text) %}- {{ text | trim | upper }}{% endmacro %}{% include 'elixir' %}\n\
         {% for line in facts | split('\\n') %}{{ item(line ~ '!') | indent(2) }}{% endfor %}",
    )?;
    company.admin.ends(0, "set template ask ask.j2").map(drop)
}

#[test]
fn a_template_that_passed_its_check_fails_only_the_turn_in_which_it_needs_too_much() -> Result<()> {
    let runtime = tokio::runtime::Runtime::new()?;
    let model = runtime.block_on(ScriptedProvider::start(Script::of_steps([Step::text(
        "Yes.",
    )])))?;
    let config = format!(
        "[[llm.provider]]\nname = 'p'\ndialect = 'openai'\nbase_url = 'http://{}/v1'\n\
         [[llm.route]]\nmodel = 'm'\ntargets = ['p/x']\n",
        model.address()
    );
    let company = Company::start(1, &config)?;

    // The check tries only an umbrella and an unknown project.
    let source = format!("{{% if project and not umbrella %}}{DOUBLING}{{% endif %}}");
    company.write("ask.j2", source)?;
    company.admin.ends(0, "set template ask ask.j2")?;
    let failed = company.admin.run(["ask", "--model", "m", "why?"])?;
    assert_has(&failed.stderr, "aiex set template ask --built-in");

    company.admin.ends(0, "set template ask --built-in")?;
    assert_has(&company.admin.ends(0, "ask --model m why?")?, "Yes.");
    Ok(())
}
