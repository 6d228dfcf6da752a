//! A turn through the executor's library, with a frontend that is no terminal; and what a killed program leaves.

use crate::session::harness::World;
use crate::session::tmux::Terminal;
use aiex_client::{Client, Endpoints, Token};
use aiex_executor::project_state::ProjectState;
use aiex_executor::tool_host::{ExecutorLocation, Limits, ToolHost};
use aiex_executor::upload_sources::{WorkingTree, send_sources};
use aiex_executor::{
    Approver, Asking, Beginning, Config, Driver, Ending, Error, Frontend, Notice, PersonChoice,
    PersonInput, request_id,
};
use aiex_proto::v1::{CreateSessionRequest, Prompt};
use aiex_scripted_provider::{Script, Step};
use anyhow::{Context, Result, ensure};
use serde_json::json;

fn writes_notes(texts: &[&str]) -> Script {
    let write = |text| Step::tool("write_file", json!({"path": "NOTES.md", "content": text}));
    Script::of_steps(texts.iter().map(write).chain([Step::text("Written.")]))
}

/// Says yes, and keeps the digests that it was asked about.
#[derive(Default)]
struct Agreeing {
    asked: Vec<String>,
    is_open: bool,
}

impl Frontend for Agreeing {
    type Error = Error;

    fn show(&mut self, _: Notice<'_>) -> Result<(), Error> {
        Ok(())
    }

    fn ask(&mut self, asking: &Asking) -> Result<(), Error> {
        if let Asking::Call(question) = asking {
            self.asked.push(question.digest.clone());
        }
        self.is_open = true;
        Ok(())
    }

    fn withdraw(&mut self) {
        self.is_open = false;
    }

    async fn next(&mut self) -> PersonInput {
        if !std::mem::take(&mut self.is_open) {
            std::future::pending::<()>().await;
        }
        PersonInput::Answer(PersonChoice::Yes)
    }
}

async fn turn(world: &World) -> Result<(String, Driver<Agreeing>)> {
    let state = ProjectState::open(&world.home.path().join("executor"))?;
    let host = ToolHost::start(ExecutorLocation::new(world.project.clone(), state.clone()))?;
    let endpoints = Endpoints::parse(&world.node.address)?;
    let client = Client::connect(endpoints, Token::new(&world.node.token()?)?).await?;
    let tree = WorkingTree {
        project: "shop",
        root: &world.project,
        exclude: &aiex_executor::ExcludedFiles::default(),
        state: &state,
        person: &aiex_executor::PersonalPlaces::default(),
    };
    let (workspace_id, _) = send_sources(&client, tree, &|_| {}).await?;
    let request = CreateSessionRequest {
        request_id: request_id(),
        title: "notes".into(),
        project: "shop".into(),
    };
    let (session_id, request_id) = (client.create(request).await?.session_id, request_id());
    let config = Config {
        tree: None,
        session_id: session_id.clone(),
        beginning: Beginning::Request {
            request_id: request_id.clone(),
            last_seq: 0,
        },
        executor_id: "worker".into(),
        workspace_id: workspace_id.clone(),
        began_unix_ms: None,
        reconnect_deadline_ms: None,
        approver: Approver::new(state.clone(), false, true),
        limits: Limits::default(),
        approve_here: false,
        asks_for_grants: false,
        // this executor has no Elixir
        allow_unchecked: true,
        state,
    };
    let mut driver =
        Driver::attach(client, host.ready().await?, Agreeing::default(), config).await?;
    let task_json = json!({"task": "ask", "text": "take notes"}).to_string();
    driver
        .prompt(Prompt {
            request_id,
            task_json,
            model: "scripted".into(),
            workspace_id,
        })
        .await;
    driver.run().await?;
    Ok((session_id, driver))
}

#[test]
fn a_turn_runs_without_the_terminal_program_and_its_yes_names_the_recorded_plan() -> Result<()> {
    let world = World::scripted_shop(writes_notes(&["one\n"]))?;
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let (session, driver) = runtime.block_on(turn(&world))?;
    ensure!(driver.progress().ending() == Ending::Done && world.read("NOTES.md")? == "one\n");
    let events = world.events(&session)?;
    let of = |kind: &str| {
        events
            .iter()
            .find(|it| it["type"] == kind)
            .context(kind.to_owned())
    };
    let asked = json!(driver.frontend.asked);
    ensure!(
        asked == json!([of("call_planned")?["digest"]])
            && asked[0] == of("approval_decided")?["plan"],
        "{events:?}"
    );
    Ok(())
}

#[test]
fn the_command_after_a_killed_one_offers_to_undo_its_turn() -> Result<()> {
    let world = World::scripted_shop(writes_notes(&["one\n", "two\n"]))?;
    let terminal = Terminal::open(world.cli()?, 120, 40)?;
    terminal.enter(
        "sh -c 'echo $$ > ../pid; exec aiex ask --model scripted notes'",
        "+one",
    )?;
    terminal.enter("y", "+two")?;
    let killed = world
        .cli()?
        .program("kill", ["-KILL", world.read("../pid")?.trim()])?
        .status()?;
    ensure!(killed.success());
    terminal.wait_for("Killed")?;
    terminal.enter(
        "clear; aiex ask --model offline Shop.Price",
        "[r]esume it, [u]ndo",
    )?;
    terminal.enter("u", "[y]es")?;
    terminal.press(&["y", "Enter"], "")?;
    terminal.wait_for_shell()?;
    ensure!(world.read("NOTES.md").is_err());
    Ok(())
}

#[test]
fn a_sentence_at_a_question_is_a_no_and_the_next_request() -> Result<()> {
    let world = World::scripted_shop(writes_notes(&["one\n"]))?;
    let terminal = Terminal::open(world.cli()?, 120, 40)?;
    terminal.enter("aiex ask --model scripted notes", "+one")?;
    terminal.enter("all of that is wrong", "denied by the person: all of that")?;
    let session = world.last_session()?;
    aiex_tests::wait_until("it is asked", crate::session::tmux::WITHIN, || {
        Ok(world
            .events(&session)?
            .iter()
            .any(|it| it["task"]["text"] == "all of that is wrong"))
    })?;
    ensure!(world.read("NOTES.md").is_err());
    Ok(())
}

#[test]
fn neither_text_typed_ahead_nor_the_yes_of_another_command_answers_a_question() -> Result<()> {
    let world = World::scripted_shop(writes_notes(&["one\n"]))?;
    let terminal = Terminal::open(world.cli()?, 120, 40)?;
    terminal.press(
        &["aiex ask --model scripted notes", "Enter", "y", "Enter"],
        "[y]es",
    )?;
    world
        .run(&["ask", "--continue", "--yes", "something else"])?
        .expect(1)?;
    terminal.enter("n", "denied by the person")?;
    ensure!(world.read("NOTES.md").is_err());
    Ok(())
}
