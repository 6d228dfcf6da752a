//! Turns, others' commits on the branch and on main, merges, closings and killed workers in a seeded order, at a real Gitea.

use super::forge::WithForge;
use super::pull_requests::each_turn;
use super::{ask, at_gate, open_gate, signal, workers};
use crate::security::harness::{Background, WITHIN, assert_has, items, text};
use aiex_tests::{run_to_end, wait_until};
use anyhow::Result;
use rand::{Rng as _, SeedableRng as _, rngs::StdRng};
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// Resolves conflicts by keeping both sides, and adds one line.
const TURN: &str = "sed -i '/^[<=>]\\{7\\}/d' shared.txt; echo \"turn $(grep -c turn shared.txt)\" >> shared.txt; sh gate.sh x";
/// Fails, so that the result shows the files that it is about.
const CHECK: &str = "grep '' *.txt; false";

fn pull_path(task: &Value) -> Result<String> {
    let url = text(&task["pull_request"])?;
    Ok(format!(
        "pulls/{}",
        url.rsplit('/').next().unwrap_or_default()
    ))
}

struct RandomHistory {
    forge: WithForge,
    random: StdRng,
    /// The task, while its pull request is open.
    open: Option<Value>,
    /// The lines that others have pushed to a pull request, and their commits on the present one.
    lines: Vec<String>,
    commits: Vec<String>,
    /// The lines that others have pushed to main, each with its commit.
    on_main: Vec<(String, String)>,
}

impl RandomHistory {
    fn others_act(&mut self) -> Result<()> {
        let (Some(task), forge) = (self.open.clone(), &self.forge) else {
            return Ok(());
        };
        let (branch, pull) = (text(&task["branch"])?, pull_path(&task)?);
        let (deed, line) = (
            self.random.random_range(0..11),
            format!("other {}.", self.random.random::<u32>()),
        );
        let commit = |branch: &str, path: &str| {
            forge
                .git("fetch origin")
                .and_then(|_| forge.git(&format!("checkout --detach origin/{branch}")))?;
            forge.company.write(
                path,
                forge.company.read(path).unwrap_or_default() + &line + "\n",
            )?;
            forge.push(branch)
        };

        match deed {
            0..3 => {
                self.commits.push(commit(
                    &branch,
                    if deed == 0 {
                        "shared.txt"
                    } else {
                        "theirs.txt"
                    },
                )?);
                self.lines.push(line);
            }
            3 | 4 => {
                commit("main", "main.txt")?;
                // as a reviewer would, who cannot merge a conflict
                if forge
                    .git(&format!("merge-tree --write-tree HEAD origin/{branch}"))
                    .is_err()
                {
                    return Ok(());
                }
                forge.api("PATCH", &pull, json!({"title": "Ready"}))?;
                let merge = json!({"Do": if deed == 3 { "merge" } else { "squash" }, "delete_branch_after_merge": self.random.random::<bool>()});
                wait_until("Gitea merges", WITHIN, || {
                    Ok(forge
                        .api("POST", &format!("{pull}/merge"), merge.clone())
                        .is_ok())
                })?;
                (self.open, self.commits) = (None, Vec::new());
            }
            5 => {
                self.open = forge
                    .api("PATCH", &pull, json!({"state": "closed"}))
                    .map(|_| None)?;
            }
            6..9 => {
                let path = if deed == 6 { "shared.txt" } else { "base.txt" };
                self.on_main.push((commit("main", path)?, line));
            }
            _ => {}
        }
        Ok(())
    }

    fn turn(&mut self, words: &str) -> Result<Value> {
        self.others_act()?;
        ask(&self.forge.company.admin, words)?;
        let tree = at_gate(&self.forge.company, "x")?.2;
        self.others_act()?;
        let company = &self.forge.company;
        let watching =
            Background::start(&mut company.admin.command(["attach", "session", "--json"])?)?;
        watching.line_with("caught_up")?;
        open_gate(&tree, "x")?;
        let moments = [
            "turn_finished",
            r#""job":"publish""#,
            "background",
            "background",
        ];
        if let Some(events) = moments.get(..self.random.random_range(1..7)) {
            events
                .iter()
                .try_for_each(|it| watching.line_with(it).map(drop))?;
            workers(company)
                .iter()
                .try_for_each(|it| signal("KILL", &it.1))?;
        }
        Ok(serde_json::from_str(
            &company
                .admin
                .run(["show", "worker", "--wait", "--json"])?
                .stdout,
        )?)
    }

    /// The commit that was checked has the base that the task names, with all of its lines; a newer one only for a reason.
    fn judge_base(&self, task: &Value, shown: &str) -> Result<()> {
        let (forge, base) = (&self.forge, text(&task["base"]["commit"])?);
        assert_eq!(forge.git("merge-base HEAD origin/main")?, base);
        assert_eq!(
            forge.git("rev-parse origin/main")? == base,
            task["base"]["not_merged"].is_null(),
            "{task}"
        );
        for (commit, line) in &self.on_main {
            let is_in_base = forge
                .git(&format!("merge-base --is-ancestor {commit} {base}"))
                .is_ok();
            assert_eq!(shown.contains(line), is_in_base, "{line} in {shown}");
        }
        Ok(())
    }

    fn judge(&self, task: &Value, turns: u64) -> Result<()> {
        let (forge, commit) = (&self.forge, text(&task["commit"])?);
        let pull = forge.api("GET", &pull_path(task)?, Value::Null)?;
        assert!(
            pull["state"] == "open" && pull["draft"] == true && pull["head"]["sha"] == commit,
            "{pull}"
        );
        assert_has(&text(&pull["body"])?, &commit[..12]);
        assert_eq!(forge.count("pulls?state=open")?, 1);
        forge
            .git("fetch origin")
            .and_then(|_| forge.git(&format!("checkout --detach {commit}")))?;
        let shown = run_to_end(&mut forge.company.admin.program("sh", ["check"])?)?.stdout;
        let steps = items(&task["verdict"]["steps"]);
        assert_eq!(
            text(&steps[steps.len() - 1]["detail"])?.trim(),
            shown.trim()
        );
        self.lines.iter().for_each(|it| assert_has(&shown, it));
        self.judge_base(task, &shown)?;
        let comments = forge.api(
            "GET",
            &(pull_path(task)?.replace("pulls", "issues") + "/comments"),
            Value::Null,
        )?;
        let marks = Vec::from_iter(
            items(&comments)
                .iter()
                .filter_map(|it| it["body"].as_str()?.lines().next()),
        );
        assert_eq!(BTreeSet::from_iter(&marks).len(), marks.len(), "{comments}");
        let was_open = self
            .open
            .as_ref()
            .is_some_and(|it| it["pull_request"] == task["pull_request"]);
        assert!(
            !was_open || comments.to_string().contains(&format!("more{turns}")),
            "{comments}"
        );
        assert_eq!(shown.matches("turn").count() as u64, turns, "{shown}");
        self.commits.iter().try_for_each(|it| {
            forge
                .git(&format!("merge-base --is-ancestor {it} HEAD"))
                .map(drop)
        })
    }
}

#[test]
fn the_forge_shows_the_tree_of_the_result_or_the_task_says_why_not() -> Result<()> {
    let forge = WithForge::of(1, each_turn(json!({"say": [{"text": "Done."}]}))?)?;
    for (path, text) in [
        ("turn.sh", TURN),
        ("check", CHECK),
        ("shared.txt", "first\n"),
        (".aiex.toml", "checks = [\"sh check\"]"),
    ] {
        forge.company.write(path, text)?;
    }
    forge.push("main")?;
    let mut history = RandomHistory {
        forge,
        random: StdRng::seed_from_u64(aiex_soak::seed(3)),
        open: None,
        lines: Vec::new(),
        commits: Vec::new(),
        on_main: Vec::new(),
    };
    // a step's output is cut after 4,000 characters
    for turn in 1..=aiex_soak::rounds(2).min(50) {
        let how = if turn == 1 {
            "--pull-request"
        } else {
            "--continue"
        };
        let task = history.turn(&format!("{how} more{turn}"))?;
        println!(
            "turn {turn}: {} {} {}",
            task["state"], task["pull_request"], task["reason"]
        );
        if task["state"] == "done" {
            history.judge(&task, turn)?;
            history.open = Some(task);
        } else {
            let reason = text(&task["reason"])?;
            assert!(
                reason.contains("conflict with this turn in shared.txt")
                    || history.open.is_none() && reason.contains("was closed"),
                "{task}"
            );
        }
    }
    Ok(())
}
