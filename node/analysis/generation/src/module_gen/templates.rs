//! The texts. Every line stays below the formatter's width for the longest name allowed.

use aiex_syntax::names::is_standard;
use std::borrow::Cow;

/// The parts of a module that depend on its kind. `<Module>` stands for its name, `<Short>` for its alias.
pub(super) struct Text {
    /// What it does, in words.
    pub(super) about: Cow<'static, str>,
    /// What follows the module's documentation.
    pub(super) source: Cow<'static, str>,
    /// What follows the alias in the test.
    pub(super) test: Cow<'static, str>,
}

impl Text {
    /// Gives source and test of a module; `documentation` are the lines of its description.
    pub(super) fn render(&self, module: &str, documentation: &[String]) -> (String, String) {
        let last = module.rsplit('.').next().unwrap_or(module);
        // an alias named `Supervisor` would hide Elixir's own from the test
        let aliased = module.contains('.') && !is_standard(last);
        let short = if aliased { last } else { module };
        let mut lines: Vec<String> = documentation.to_vec();
        if !lines.is_empty() {
            lines.push(String::new());
        }
        lines.extend(self.about.lines().map(str::to_owned));
        let documentation: String = lines
            .iter()
            .map(|line| {
                if line.is_empty() {
                    "\n".to_owned()
                } else {
                    format!("  {line}\n")
                }
            })
            .collect();
        let fill = |template: &str| {
            template
                .replace("<Module>", module)
                .replace("<Short>", short)
        };
        let source = format!(
            "defmodule {module} do\n  @moduledoc \"\"\"\n{documentation}  \"\"\"\n{}end\n",
            fill(&self.source)
        );
        let alias = if aliased {
            format!("\n  alias {module}\n")
        } else {
            String::new()
        };
        let test = format!(
            "defmodule {module}Test do\n  use ExUnit.Case, async: true\n{alias}{}end\n",
            fill(&self.test)
        );
        (source, test)
    }
}

/// A module of the Mix project in `templates/app`, and its test.
pub(super) struct Sample {
    alias: &'static str,
    source: &'static str,
    test: &'static str,
}

impl Sample {
    /// Takes off the frame that [`Text::render`] puts on, and the sample's names.
    pub(super) fn text(&self) -> Text {
        let module = format!("MyApp.{}", self.alias);
        let body = |text: &str| {
            let text = text.strip_suffix("end\n").unwrap_or(text);
            text.replace(&module, "<Module>")
                .replace(self.alias, "<Short>")
                .into()
        };
        let (_, documented) = self.source.split_once(HEREDOC).unwrap_or_default();
        let (about, source) = documented.split_once(HEREDOC).unwrap_or_default();
        let (_, test) = self
            .test
            .split_once(&format!("alias {module}\n"))
            .unwrap_or_default();
        Text {
            about: about.trim().into(),
            source: body(source),
            test: body(test),
        }
    }
}

const HEREDOC: &str = "\"\"\"\n";

macro_rules! sample {
    ($alias:literal, $file:literal) => {
        Sample {
            alias: $alias,
            source: include_str!(concat!("../../templates/app/lib/my_app/", $file, ".ex")),
            test: include_str!(concat!(
                "../../templates/app/test/my_app/",
                $file,
                "_test.exs"
            )),
        }
    };
}

pub(super) const PLAIN: Sample = sample!("MyPlain", "my_plain");
pub(super) const GENSERVER: Sample = sample!("MyGenServer", "my_gen_server");
pub(super) const SUPERVISOR: Sample = sample!("MySupervisor", "my_supervisor");
pub(super) const BEHAVIOUR: Sample = sample!("MyBehaviour", "my_behaviour");
pub(super) const STRUCT: Sample = sample!("MyStruct", "my_struct");
