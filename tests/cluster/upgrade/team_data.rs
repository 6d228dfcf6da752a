//! What a team has in its cluster: made by the programs of one release, found again by those of another.

use aiex_scripted_provider::{Script, Step};
use aiex_tests::{CommandLine, Node, Ran, ScriptedModel, mix_project, run_to_end, wait_until};
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tempfile::TempDir;

const TEAM_KEY: &str = "sk-the-teams-own";
/// Longest until the cluster has counted the calls of a moment ago.
const COUNTED_WITHIN: Duration = Duration::from_secs(30);

const BUDGETS: &str = "list budgets";
const USAGE: &str = "show usage --by user --days 400";

/// What is looked at, as arguments of `aiex`; all of it has a form with `--json`.
const LOOKS: [&[&str]; 9] = [
    &["list", "sessions", "--everywhere", "--archived"],
    &["list", "tokens"],
    &["list", "keys"],
    &["list", "templates"],
    &["list", "budgets"],
    &["list", "prices"],
    &["list", "teams"],
    &["show", "template", "elixir"],
    &["show", "usage", "--by", "user", "--days", "400"],
];

/// One node with a model that wants the team's key, and a project.
pub(super) struct Estate {
    // Dropped in this order: the node before the directory it writes to.
    pub(super) node: Node,
    _provider: ScriptedModel,
    pub(super) project: PathBuf,
    pub(super) home: TempDir,
    /// The administrator's.
    pub(super) token: String,
}

/// All that can be seen of an estate.
#[derive(Debug, PartialEq)]
pub(super) struct Inventory {
    /// By the words of the look.
    pub(super) documents: BTreeMap<String, Value>,
    /// Exports by session.
    pub(super) sessions: BTreeMap<String, String>,
}

impl Estate {
    /// Starts `program`; `more` are arguments of each start, and `token` is known when a backup has it.
    pub(super) fn start(program: &Path, more: &[&OsStr], token: Option<&str>) -> Result<Self> {
        Self::start_with(program, more, token, "")
    }

    /// With more `settings`, in TOML.
    pub(super) fn start_with(
        program: &Path,
        more: &[&OsStr],
        token: Option<&str>,
        settings: &str,
    ) -> Result<Self> {
        let home = tempfile::tempdir()?;
        let look = Step::tool("read_file", json!({"path": "lib/shop.ex"}));
        let tell = Step::text("It greets the world.");
        let script = Script::default()
            .with_key(TEAM_KEY)
            .with_conversation("", [look, tell.clone(), tell]);
        let provider = ScriptedModel::start(script)?;
        let project = mix_project(home.path(), "shop")?;
        let config = provider.every_dialect("cluster:team");
        let config = format!("{settings}[llm]\ndefault_model = \"offline\"\n\n{config}");
        let node = Node::start_as(program, home.path(), Some(&config), more)?;
        let token = token.map_or_else(|| node.token(), |token| Ok(token.to_owned()))?;
        Ok(Self {
            node,
            _provider: provider,
            project,
            home,
            token,
        })
    }

    /// The administrator in the project.
    pub(super) fn user(&self, aiex: &Path) -> Result<CommandLine> {
        let user = CommandLine::new(self.home.path(), &self.project, None)?.with_aiex(aiex);
        Ok(user
            .with_endpoint(Some(&self.node.address))
            .with_token(Some(&self.token)))
    }

    pub(super) fn run(&self, aiex: &Path, args: &[&str]) -> Result<Ran> {
        let ran = self.user(aiex)?.run(args)?;
        ran.expect(0).with_context(|| args.join(" "))?;
        Ok(ran)
    }

    /// Fills the cluster with one of each; gives the token of a second person.
    pub(super) fn furnish(&self, aiex: &Path) -> Result<String> {
        let file = self.home.path().join("key");
        std::fs::write(&file, format!("{TEAM_KEY}\n"))?;
        let mut give_key = self.user(aiex)?.command(["create", "key", "team"])?;
        run_to_end(give_key.stdin(File::open(&file)?))?.expect(0)?;
        let template = self.home.path().join("elixir.j2");
        std::fs::write(
            &template,
            "Keep to the rules of the house in {{ project }}.",
        )?;
        let template = template.to_str().context("a path")?;
        let made = self.run(aiex, &["create", "token", "--user", "ana", "--json"])?;
        let ana = made.document()?["token"]
            .as_str()
            .context("no token")?
            .to_owned();
        let lost = self.run(aiex, &["create", "token", "--user", "ben", "--json"])?;
        let lost = lost.document()?["info"]["token_id"].clone();
        for args in [
            &["set", "template", "elixir", template][..],
            &[
                "create", "team", "shop", "--member", "ana", "--member", "admin",
            ],
            &[
                "create",
                "price",
                "openai/scripted",
                "--input",
                "3",
                "--output",
                "15",
            ],
            &["create", "budget", "requests", "1000", "--per", "month"],
            &[
                "create", "budget", "money", "50", "--per", "month", "--team", "shop",
            ],
            &["revoke", "token", lost.as_str().context("no id")?],
            &["ask", "Shop"],
            &["archive", "session"],
            &["ask", "--model", "over-openai", "what does it do?"],
            &["create", "note", "deployed on Friday"],
            &["fork", "session", "--title", "another way"],
            &["create", "module", "Shop.Tax", "--yes"],
        ] {
            self.run(aiex, args)?;
        }
        Ok(ana)
    }

    /// Looks at everything, once what was used is counted.
    pub(super) fn inventory(&self, aiex: &Path) -> Result<Inventory> {
        let look = |args: &&[&str]| -> Result<(String, Value)> {
            let shown = self.run(aiex, &[args, &["--json"][..]].concat())?;
            Ok((args.join(" "), shown.document()?))
        };
        let mut documents = BTreeMap::new();
        wait_until("the books are closed", COUNTED_WITHIN, || {
            documents = LOOKS.iter().map(look).collect::<Result<_>>()?;
            let of_requests = |budget: &&Value| budget["name"] == "requests/month/all";
            let budgets = documents[BUDGETS]["budgets"].as_array();
            let admitted = budgets.and_then(|budgets| budgets.iter().find(of_requests));
            let admitted = admitted.context("no budget")?;
            // the budget counts this month only, and stored files are older
            let day =
                aiex_tests::run_to_end(std::process::Command::new("date").args(["-u", "+%-d"]))?
                    .stdout;
            let (_, month) = look(&&["show", "usage", "--days", day.trim()][..])?;
            Ok(month["total"]["calls"] == admitted["used"]
                && look(&LOOKS[LOOKS.len() - 1])?.1 == documents[USAGE])
        })
        .with_context(|| format!("{documents:#?}"))?;
        forget(&mut documents, &["reserved"]);
        let listed = &documents["list sessions --everywhere --archived"]["sessions"];
        let listed = listed.as_array().context("no sessions")?;
        let export = |session: &Value| {
            let id = session["session_id"].as_str().context("no id")?;
            let text = self.run(aiex, &["export", "session", id])?.stdout;
            Ok((id.to_owned(), text))
        };
        let sessions = listed.iter().map(export).collect::<Result<_>>()?;
        Ok(Inventory {
            documents,
            sessions,
        })
    }
}

impl Inventory {
    /// Reads what [`Self::write`] wrote.
    pub(super) fn read(file: &Path) -> Result<Self> {
        let text = std::fs::read_to_string(file)?;
        let (documents, sessions) = serde_json::from_str(&text)?;
        Ok(Self {
            documents,
            sessions,
        })
    }

    /// Writes what another month does not change.
    pub(super) fn write(&self, file: &Path) -> Result<()> {
        let mut documents = self.documents.clone();
        documents.remove(USAGE);
        forget(&mut documents, &["used", "resets_unix_ms"]);
        let text = serde_json::to_string_pretty(&(documents, &self.sessions))?;
        Ok(std::fs::write(file, text + "\n")?)
    }

    /// Passes when everything of this one is in `later`, which may tell more.
    pub(super) fn is_kept_in(&self, later: &Self) -> Result<()> {
        for (look, document) in &self.documents {
            let found = later.documents.get(look).unwrap_or(&Value::Null);
            if let Some(place) = missing(&with_own_times(document), &with_own_times(found)) {
                anyhow::bail!("{look}: {place} was {document:#}\nand is {found:#}");
            }
        }
        for (id, export) in &self.sessions {
            ensure!(
                later.sessions.get(id) == Some(export),
                "session {id} was\n{export}\nand is\n{:?}",
                later.sessions.get(id)
            );
        }
        Ok(())
    }
}

/// Before 0.4.0 a new fork was listed with its parent's time, which it keeps until its summary is made anew.
fn with_own_times(document: &Value) -> Value {
    let mut document = document.clone();
    if let Some(sessions) = document.get_mut("sessions").and_then(Value::as_array_mut) {
        for it in sessions
            .iter_mut()
            .filter(|it| it["parent_session_id"] != "")
        {
            if it["updated_unix_ms"].as_i64() < it["created_unix_ms"].as_i64() {
                it["updated_unix_ms"] = it["created_unix_ms"].clone();
            }
        }
        // only forks may change their place
        sessions.sort_by_key(|it| {
            (it["parent_session_id"] != "").then(|| it["session_id"].to_string())
        });
    }
    document
}

/// Takes figures of the moment out of the budgets.
fn forget(documents: &mut BTreeMap<String, Value>, figures: &[&str]) {
    let budgets = documents.get_mut(BUDGETS);
    let budgets = budgets.and_then(|listed| listed["budgets"].as_array_mut());
    for budget in budgets.into_iter().flatten() {
        let fields = budget.as_object_mut().into_iter();
        fields.for_each(|fields| fields.retain(|name, _| !figures.contains(&name.as_str())));
    }
}

/// The first place where `now` lacks something of `then`.
fn missing(then: &Value, now: &Value) -> Option<String> {
    let inside = |place: String, then: &Value, now: &Value| {
        missing(then, now).map(|deeper| format!("{place}{deeper}"))
    };
    match (then, now) {
        (Value::Object(then), Value::Object(now)) => then.iter().find_map(|(key, value)| {
            let found = now.get(key).unwrap_or(&Value::Null);
            inside(format!(".{key}"), value, found)
        }),
        (Value::Array(then), Value::Array(now)) if then.len() == now.len() => {
            let mut pairs = then.iter().zip(now).enumerate();
            pairs.find_map(|(index, (then, now))| inside(format!("[{index}]"), then, now))
        }
        _ => (then != now).then(String::new),
    }
}
