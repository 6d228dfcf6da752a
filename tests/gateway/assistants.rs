//! Unmodified coding assistants edit a project with a node's models, over providers of every dialect.
//!
//! Each has an empty home, and its way out of the machine ends here: a try to reach anything but the node fails the test.

use crate::gateway::egress_guard::Outside;
use crate::gateway::harness::{PROVIDER_KEY, World};
use aiex_scripted_provider::{Attempt, Outcome, Script, Step, When};
use aiex_tests::{CommandLine, binary, copy_tree, installed, mix_project, run_to_end};
use anyhow::{Context, Result, ensure};
use serde_json::json;
use std::path::PathBuf;
use std::process::{Command, Stdio};

const FILE: &str = "lib/shop.ex";
const TASK: &str = "Add a function that doubles a number.";
const OLD: &str = "    :world\n  end\n";
const NEW: &str = "    :world\n  end\n\n  def double(number), do: 2 * number\n";
const PROVIDERS: [&str; 5] = [
    "openai",
    "openai-responses",
    "anthropic",
    "gemini",
    "ollama",
];

/// Where one assistant works.
struct Place {
    home: PathBuf,
    project: PathBuf,
    /// The node's address and token.
    base_url: String,
    token: String,
    model: String,
}

impl Place {
    /// The address for clients that add the version themselves.
    fn root(&self) -> &str {
        self.base_url.trim_end_matches("/v1")
    }

    /// A program with nothing of the machine's settings but the path.
    fn command(&self, program: &str) -> Result<Command> {
        let mut command = Command::new(installed(&format!("assistants/{program}"))?);
        let path = std::env::var_os("PATH").unwrap_or_default();
        command.env_clear().env("PATH", path);
        command
            .env("HOME", &self.home)
            .current_dir(&self.project)
            .stdin(Stdio::null());
        Ok(command)
    }

    fn write(&self, path: PathBuf, text: &str) -> Result<()> {
        let folder = path.parent().context("a file stands in a folder")?;
        std::fs::create_dir_all(folder)?;
        Ok(std::fs::write(path, text)?)
    }
}

/// Lets an assistant do the task once over each provider.
fn check(script: Script, prepare: impl Fn(&Place) -> Result<Command>) -> Result<()> {
    check_over(&PROVIDERS, script, prepare)
}

fn check_over(
    providers: &[&str],
    script: Script,
    prepare: impl Fn(&Place) -> Result<Command>,
) -> Result<()> {
    let world = World::start(script, "")?;
    let fresh = mix_project(world.home.path(), "shop")?;
    let before = std::fs::read_to_string(fresh.join(FILE))?;
    ensure!(
        before.matches(OLD).count() == 1,
        "mix makes other projects now: {before}"
    );
    for provider in providers {
        let place = Place {
            home: world.home.path().join(format!("{provider}-home")),
            project: world.home.path().join(format!("{provider}-project")),
            base_url: format!("http://{}/v1", world.node.address),
            token: world.node.token()?,
            model: format!("today-{provider}"),
        };
        std::fs::create_dir(&place.home)?;
        copy_tree(&fresh, &place.project)?;
        let known = world.provider.bill().len();
        let outside = Outside::open()?;
        let mut command = prepare(&place)?;
        let ran = run_to_end(outside.lead(&mut command));
        let tried = outside.close()?;
        let ran = ran?;
        let bill = world.provider.bill().split_off(known);
        let story = || {
            format!(
                "{provider}:\n{}\nbill: {bill:#?}\nnode: {}",
                ran.transcript(),
                world.node.log().unwrap_or_default()
            )
        };
        ran.expect(0).with_context(story)?;
        let after = std::fs::read_to_string(place.project.join(FILE))?;
        ensure!(after == before.replace(OLD, NEW), "{after}\n{}", story());
        ensure!(
            !bill.is_empty() && bill.iter().all(|line| is_the_nodes(line, provider)),
            "{}",
            story()
        );
        ensure!(tried.is_empty(), "it tried to reach {tried:?}");
    }
    Ok(())
}

/// The provider's key is the node's alone, so this was asked through it. What a model refuses is asked otherwise, at OpenAI
/// perhaps by responses.
fn is_the_nodes(line: &Attempt, provider: &str) -> bool {
    let amended = line.outcome == Outcome::Refused && line.status == 400;
    let answered = line.outcome == Outcome::Complete;
    line.key == PROVIDER_KEY && line.dialect.starts_with(provider) && (answered || amended)
}

#[test]
fn codex_edits_a_file() -> Result<()> {
    let patch = format!(
        "apply_patch <<'END'\n*** Begin Patch\n*** Update File: {FILE}\n@@\n     :world\n   end\n+\n+  def double(number), do: 2 * number\n*** End Patch\nEND"
    );
    let script = Script::of_steps([
        Step::text("I look first.").and_tool("exec_command", json!({"cmd": format!("cat {FILE}")})),
        Step::tool("exec_command", json!({"cmd": patch})),
        Step::text("There is double/1 now."),
    ]);
    check(script, codex)
}

fn codex(place: &Place) -> Result<Command> {
    let Place {
        base_url, model, ..
    } = place;
    // the provider as docs/gateway.md has it, then what keeps Codex from calling home
    let config = format!(
        "model = \"{model}\"\nmodel_provider = \"aiex\"\nweb_search = \"disabled\"\ncheck_for_update_on_startup = false\n\
             [model_providers.aiex]\nname = \"aiex\"\nbase_url = \"{base_url}\"\nenv_key = \"AIEX_TOKEN\"\nwire_api = \"responses\"\n\
             [features]\nplugins = false\nremote_plugin = false\napps = false\n[analytics]\nenabled = false\n"
    );
    place.write(place.home.join(".codex/config.toml"), &config)?;
    let mut command = place.command("node_modules/.bin/codex")?;
    command.env("AIEX_TOKEN", &place.token);
    // its own sandbox refuses to work for homes below the folder of temporary files
    command.args([
        "exec",
        "--skip-git-repo-check",
        "--dangerously-bypass-approvals-and-sandbox",
        TASK,
    ]);
    Ok(command)
}

#[test]
fn opencode_edits_a_file() -> Result<()> {
    let edit = json!({"filePath": FILE, "oldString": OLD, "newString": NEW});
    let title = When {
        system_contains: Some("title generator".into()),
        ..When::default()
    };
    let script = Script::of_steps([
        Step::text("I look first.").and_tool("read", json!({"filePath": FILE})),
        Step::tool("edit", edit),
        Step::text("There is double/1 now."),
    ]);
    check(script.with_rule(title, Step::text("Doubling")), opencode)
}

#[test]
fn our_system_prompt_with_all_tools_is_smaller_than_opencodes() -> Result<()> {
    let world = World::start(Script::of_steps([Step::text("Hello.")]), "")?;
    let home = world.home.path();
    let place = Place {
        home: home.join("their-home"),
        project: mix_project(home, "shop")?,
        base_url: format!("http://{}/v1", world.node.address),
        token: world.node.token()?,
        model: "over-openai".to_owned(),
    };
    std::fs::create_dir(&place.home)?;
    let outside = Outside::open()?;
    run_to_end(outside.lead(&mut opencode(&place)?))?.expect(0)?;
    outside.close()?;
    let user = CommandLine::new(home, &place.project, Some(&world.node))?;
    user.run(["ask", "--model", &place.model, "hello"])?
        .expect(0)?;
    let requests = world.provider.requests();
    let with_tools = requests.iter().filter(|it| it["tools"].is_array());
    let bytes = Vec::from_iter(
        with_tools.map(|it| it["messages"][0].to_string().len() + it["tools"].to_string().len()),
    );
    let [theirs, .., ours] = bytes[..] else {
        anyhow::bail!("both were to ask: {requests:#?}");
    };
    println!("{ours} bytes, and opencode {theirs}");
    ensure!(ours < theirs, "{ours} bytes, and opencode {theirs}");
    Ok(())
}

fn opencode(place: &Place) -> Result<Command> {
    let config = json!({
        "model": format!("aiex/{}", place.model),
        "provider": {"aiex": {
            "npm": "@ai-sdk/openai-compatible",
            "options": {"baseURL": place.base_url, "apiKey": "{env:AIEX_TOKEN}"},
            "models": {&place.model: {}}
        }}
    });
    place.write(place.project.join("opencode.json"), &config.to_string())?;
    let mut command = place.command("node_modules/.bin/opencode")?;
    command.env("AIEX_TOKEN", &place.token);
    for switch in ["MODELS_FETCH", "AUTOUPDATE", "LSP_DOWNLOAD"] {
        command.env(format!("OPENCODE_DISABLE_{switch}"), "1");
    }
    command
        .env("npm_config_offline", "true")
        .args(["run", TASK]);
    Ok(command)
}

/// Asks a node's `/mcp` for the budgets, and only when that has answered edits by `aiex serve mcp`.
fn by_our_mcp_servers(budget: &str, edit: &str) -> Script {
    let answered = When {
        assistant_messages: Some(1),
        last_tool_contains: Some("none".into()),
        ..When::default()
    };
    let change = Step::tool(
        edit,
        json!({"path": FILE, "edits": [{"old": OLD, "new": NEW}]}),
    );
    Script::of_steps([
        Step::tool(budget, json!({})),
        Step::text("No budgets came."),
        Step::text("There is double/1 now."),
    ])
    .with_rule(answered, change)
}

#[test]
fn codex_uses_our_mcp_servers() -> Result<()> {
    // translated, as the scripted provider knows no namespaces of tools
    check_over(
        &["anthropic"],
        by_our_mcp_servers("mcp__cluster_-_budget", "mcp__aiex_-_edit_file"),
        |place| {
            let mut command = codex(place)?;
            let local = format!(
                "mcp_servers.aiex={{command={:?},args=['serve','mcp'],required=true}}",
                binary("aiex")?
            );
            let remote = format!(
                "mcp_servers.cluster={{url='{}/mcp',bearer_token_env_var='AIEX_TOKEN',required=true}}",
                place.root()
            );
            command.args(["-c", &local, "-c", &remote]);
            Ok(command)
        },
    )
}

#[test]
fn opencode_uses_our_mcp_servers() -> Result<()> {
    check_over(
        &["openai"],
        by_our_mcp_servers("cluster_budget", "aiex_edit_file"),
        |place| {
            let servers = json!({"mcp": {
                "aiex": {"type": "local", "command": [binary("aiex")?, "serve", "mcp"]},
                "cluster": {"type": "remote", "url": format!("{}/mcp", place.root()), "headers": {"Authorization": "Bearer {env:AIEX_TOKEN}"}}
            }});
            let mut command = opencode(place)?;
            command
                .args(["--title", "Doubling"])
                .env("OPENCODE_CONFIG_CONTENT", servers.to_string());
            Ok(command)
        },
    )
}

#[test]
fn aider_edits_a_file() -> Result<()> {
    let edit =
        format!("{FILE}\n```elixir\n<<<<<<< SEARCH\n{OLD}=======\n{NEW}>>>>>>> REPLACE\n```\n");
    // it shows the model examples of a conversation first, so answers cannot be told by their number
    let script = Script::default().with_rule(When::default(), Step::text(edit));
    check(script, |place| {
        let model = format!("openai/{}", place.model);
        // without this it fetches a list of all the world's models
        let known = json!({&model: {"max_input_tokens": 128_000, "litellm_provider": "openai", "mode": "chat"}});
        place.write(
            place.home.join(".aider.model.metadata.json"),
            &known.to_string(),
        )?;
        let mut command = place.command("python/bin/aider")?;
        command.env("OPENAI_API_BASE", &place.base_url);
        command.env("OPENAI_API_KEY", &place.token);
        command.env("LITELLM_LOCAL_MODEL_COST_MAP", "True");
        command.args(["--model", &model]);
        command.args([
            "--edit-format",
            "diff",
            "--no-git",
            "--yes-always",
            "--analytics-disable",
            "--no-check-update",
        ]);
        command.args([
            "--no-show-model-warnings",
            "--no-show-release-notes",
            "--message",
            TASK,
            FILE,
        ]);
        Ok(command)
    })
}

/// The shell does it for those whose own tools want the whole path of a file.
fn in_a_shell(tool: &str) -> Script {
    let insert = format!(
        "sed -i '/^    :world$/{{n;s/$/\\n\\n  def double(number), do: 2 * number/}}' {FILE}"
    );
    let run = |command: &str| json!({"command": command, "description": "Works on the file"});
    Script::of_steps([
        Step::text("I look first.").and_tool(tool, run(&format!("cat {FILE}"))),
        Step::tool(tool, run(&insert)),
        Step::text("There is double/1 now."),
    ])
}

#[test]
fn claude_code_edits_a_file() -> Result<()> {
    check(in_a_shell("Bash"), claude)
}

fn claude(place: &Place) -> Result<Command> {
    let mut command = place.command("node_modules/.bin/claude")?;
    command.env("ANTHROPIC_BASE_URL", place.root());
    command.env("ANTHROPIC_AUTH_TOKEN", &place.token);
    for name in ["ANTHROPIC_MODEL", "ANTHROPIC_DEFAULT_HAIKU_MODEL"] {
        command.env(name, &place.model);
    }
    command.env("CLAUDE_CODE_MAX_CONTEXT_TOKENS", "200000");
    command.env("CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC", "1");
    command.args(["--allowedTools", "Bash", "--print", TASK]);
    Ok(command)
}

#[test]
fn gemini_cli_edits_a_file() -> Result<()> {
    check(in_a_shell("run_shell_command"), |place| {
        // the file as docs/gateway.md has it, then what keeps it from calling home
        let settings = json!({
            "model": {"compressionThreshold": 0.15},
            "security": {"auth": {"selectedType": "gemini-api-key"}},
            "privacy": {"usageStatisticsEnabled": false},
            "general": {"enableAutoUpdate": false, "enableAutoUpdateNotification": false}
        });
        place.write(
            place.home.join(".gemini/settings.json"),
            &settings.to_string(),
        )?;
        let mut command = place.command("node_modules/.bin/gemini")?;
        command.env("GOOGLE_GEMINI_BASE_URL", place.root());
        command.env("GEMINI_API_KEY", &place.token);
        command.env("GEMINI_MODEL", &place.model);
        command.env("GEMINI_CLI_TRUST_WORKSPACE", "true");
        command.args(["--yolo", "--prompt", TASK]);
        Ok(command)
    })
}

const BREAKS: &str = "sed -i 's/^    :world$/    :moon/' lib/shop.ex";
const REPAIRS: &str = r"sed -i '/^    :moon$/{s/moon/world/;n;s/$/\n\n  def double(number), do: 2 * number/}' lib/shop.ex";

fn integrate(place: &Place, agent: &str) -> Result<()> {
    let mut command = Command::new(binary("aiex")?);
    command
        .env_clear()
        .env("PATH", std::env::var_os("PATH").unwrap_or_default())
        .env("HOME", &place.home);
    command
        .current_dir(&place.project)
        .args(["create", "integration", agent, "--yes"]);
    run_to_end(&mut command)?.expect(0).map(drop)
}

#[test]
fn claude_code_is_sent_back_by_our_hook() -> Result<()> {
    let shell = |command| Step::tool("Bash", json!({"command": command}));
    let told = When {
        last_user_contains: Some("test greets the world".into()),
        ..When::default()
    };
    let steps = [shell(BREAKS)]
        .into_iter()
        .chain(vec![Step::text("All tests pass."); 3]);
    check_over(
        &["anthropic"],
        Script::of_steps(steps).with_rule(told, shell(REPAIRS)),
        |place| {
            integrate(place, "claude")?;
            claude(place)
        },
    )
}

#[test]
fn opencode_hears_of_its_failure_from_our_tool() -> Result<()> {
    let shell = |command| Step::tool("bash", json!({"command": command, "description": "Edits"}));
    let told = When {
        last_tool_contains: Some("test greets the world".into()),
        ..When::default()
    };
    let steps = [
        shell(BREAKS),
        Step::tool("aiex_verify", json!({})),
        Step::text("Untold."),
        Step::text("Repaired."),
    ];
    check_over(
        &["openai"],
        Script::of_steps(steps).with_rule(told, shell(REPAIRS)),
        |place| {
            integrate(place, "opencode")?;
            let mut command = opencode(place)?;
            command.args(["--title", "Doubling"]);
            Ok(command)
        },
    )
}
