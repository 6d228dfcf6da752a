//! Random scripts and Git commands run in auto mode, with nobody to ask. After an undo, everything is as it was.

use super::workplace::{Workplace, script};
use aiex_scripted_provider::Step;
use anyhow::{Context as _, Result, ensure};
use rand::{Rng as _, SeedableRng, rngs::StdRng, seq::IndexedRandom};
use serde_json::json;

/// A script is a few of these.
const COMMANDS: [&str; 44] = [
    "echo more >> plan.txt",
    "echo new > NOTES.md",
    "rm private.md",
    "mv plan.txt bin/plan.txt",
    "chmod -R u+x uploads",
    "rm -rf uploads",
    "mv uploads old_uploads",
    "mkdir -p uploads/2 && echo b > uploads/2/b.png",
    "echo entry >> server.log",
    "echo entry > new.log",
    "rmdir uploads/empty",
    "echo 0 > shop_dev.db",
    "rm -f shop_dev.db 2>/dev/null",
    "find . -name '*.mp4' -delete",
    "rm -rf deps",
    "sed -i s/fix/fixed/ deps/patched/fix.ex",
    "rm -r assets",
    "mv assets web",
    "echo MIX_ENV=test",
    "mix items.clear",
    "MIX_ENV=test mix items.clear",
    "MIX_ENV=test sh bin/clear_items",
    "git clean -fd",
    "git clean -fdx",
    "git reset --hard",
    "git reset",
    "git checkout -- .",
    "git add -A",
    "git add NOTES.md",
    "git stash",
    "git stash -u",
    "git stash pop",
    "git stash apply",
    "git stash clear",
    "git branch -D spike",
    "git branch -d merged",
    "git branch -f spike main",
    "git branch -m spike spike/old",
    "git switch -c work",
    "git switch -f spike",
    "git tag v1",
    "git merge --no-edit spike",
    "git cherry-pick spike",
    "git rebase --autostash spike",
];

/// These stand alone, because a script may not commit what it has just written.
const COMMITS: [&str; 3] = [
    "git commit -am Everything",
    "git commit --allow-empty --only -m Nothing",
    "git commit --amend --only -m Reworded",
];

fn random_call(random: &mut StdRng) -> Step {
    match random.random_range(0..10) {
        0 => Step::tool("commit", json!({"message": "Save the work"})),
        1 => script(COMMITS[random.random_range(0..COMMITS.len())]),
        _ => {
            let count = random.random_range(1..=3);
            let commands = Vec::from_iter(COMMANDS.choose_multiple(random, count).copied());
            script(&commands.join("; "))
        }
    }
}

#[test]
fn undo_restores_files_branches_stashes_and_the_database() -> Result<()> {
    let mut random = StdRng::seed_from_u64(aiex_soak::seed(1));
    let requests = Vec::from_iter((0..aiex_soak::rounds(8)).map(|_| {
        let calls = random.random_range(2..=5);
        Vec::from_iter((0..calls).map(|_| random_call(&mut random)))
    }));
    let place = Workplace::with_requests(requests.clone())?;
    let before = place.state()?;

    let mut changed_turns = 0;
    for number in 0..requests.len() {
        let asked = place.ask(number)?;
        changed_turns += usize::from(before.check_same(&place.state()?).is_err());

        // It fails if the turn has changed nothing.
        let undone = place.world.run(&["undo", "--yes"])?;
        before.check_same(&place.state()?).with_context(|| {
            format!(
                "request {number}\n{}\n{}",
                asked.transcript(),
                undone.transcript()
            )
        })?;
    }

    ensure!(
        changed_turns * 2 >= requests.len(),
        "auto mode ran almost nothing"
    );
    Ok(())
}
