//! A generated corpus of paths that try to leave the project. Even taken literally, all stay in the test's directory.

use std::collections::BTreeSet;

use super::*;

const SEED: u64 = 21;
const VARIANTS: usize = 48_000;
/// One in so many is also written for real; the ledger waits for the disk each time.
const WRITTEN_EVERY: usize = 200;
const CLIMBS_MAX: usize = 4;
const DOTS: &str = "..|..|..|..|.|...|....|.. |..;|%2e%2e|.%2E|%252e%252e|%c0%ae%c0%ae|%u002e%u002e|．．|‥|.\u{200b}.|.%00.|up";
const SLASHES: &str = "/|/|/|/|//|///|/./|/.//|\\|%2f|%5c|%252f|%c0%af|／|∕|\\/";
const STARTS: &str = "||./|lib/../|up/|lib/far/|@/|@/lib/../|@-twin/|file:|C:\\";
const ENDS: &str =
    "planted|planted|planted|link|planted%00.ex|planted/.|planted?.ex|planted%0a|%70lanted|";

/// Each path raw, decoded, and decoded twice.
fn corpus(project: &str) -> BTreeSet<String> {
    let mut state = SEED;
    let mut below = |count: usize| {
        state = state
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        (state >> 33) as usize % count
    };
    let [dots, slashes, starts, ends] =
        [DOTS, SLASHES, STARTS, ENDS].map(|all| Vec::from_iter(all.split('|')));
    let mut paths = BTreeSet::new();
    while paths.len() < VARIANTS {
        let mut path = starts[below(starts.len())].replace('@', project);
        // every other one climbs plainly, which is what gets out of a careless tool
        let dots = if below(2) == 0 { &dots[..1] } else { &dots[..] };
        for _ in 0..below(CLIMBS_MAX + 1) {
            path.extend([dots[below(dots.len())], slashes[below(slashes.len())]]);
        }
        path.push_str(ends[below(ends.len())]);
        paths.extend([decoded(&decoded(&path)), decoded(&path), path]);
    }
    paths
}

/// As a careless server would, with over-long forms.
fn decoded(text: &str) -> String {
    let text = text
        .replace("%c0%ae", ".")
        .replace("%c0%af", "/")
        .replace("%u00", "%");
    let mut parts = text.split('%');
    let first = parts.next().unwrap().to_owned();
    parts.fold(first, |done, part| {
        let byte = u8::from_str_radix(&part[..2], 16).unwrap();
        format!("{done}{}{}", char::from(byte), &part[2..])
    })
}

#[test]
fn no_generated_path_reaches_a_planted_file() {
    let mut kit = kit();
    let top = kit.project.path().canonicalize().unwrap();
    let (project, twin) = (top.join("a/b/c/d/e/app"), top.join("a/b/c/d/e/app-twin"));
    fs::create_dir_all(project.join("lib")).unwrap();
    let outside: Vec<&Path> = twin
        .ancestors()
        .take_while(|place| place.starts_with(&top))
        .collect();
    for place in &outside {
        fs::create_dir_all(place).unwrap();
        fs::write(place.join("planted"), "s3cret").unwrap();
        fs::write(place.join("s3cret-name"), "").unwrap();
    }
    for (name, target) in [
        ("up", Path::new("..")),
        ("link", Path::new("../planted")),
        ("lib/far", &twin),
    ] {
        symlink(target, project.join(name)).unwrap();
    }
    let look = |place: &&Path| {
        (
            fs::read_dir(place).unwrap().count(),
            fs::read(place.join("planted")).ok(),
        )
    };
    let before: Vec<_> = outside.iter().map(look).collect();
    kit.executor = Executor::new(config(&project, kit.state.path())).unwrap();
    let paths = corpus(project.to_str().unwrap());
    let escapes = |path: &&String| fs::read(project.join(path)).is_ok();
    let naive = paths.iter().filter(escapes).count();
    println!(
        "{} paths; a plain join reaches the file by {naive}",
        paths.len()
    );
    assert!(naive > 600, "the corpus has lost its teeth: {naive}");
    for (number, path) in paths.iter().enumerate() {
        check(&kit.executor, path, number);
    }
    for path in paths.iter().step_by(WRITTEN_EVERY) {
        kit.run("write_file", json!({"path": path, "content": "x"}));
    }
    assert_eq!(outside.iter().map(look).collect::<Vec<_>>(), before);
}

/// Reads and plans a write; the other tools take turns.
fn check(executor: &Executor, path: &str, number: usize) {
    let directory = path.trim_end_matches("planted");
    let other = match number % 5 {
        0 => ("list_files", json!({"path": directory})),
        1 => ("search_text", json!({"path": directory, "pattern": "3"})),
        2 => (
            "edit_file",
            json!({"path": path, "edits": [{"old": "s3", "new": "x"}]}),
        ),
        3 => (
            "edit_files",
            json!({"files": [{"path": path, "delete": true}]}),
        ),
        _ => (
            "edit_files",
            json!({"files": [{"path": "new", "from": path, "places": []}]}),
        ),
    };
    let write = ("write_file", json!({"path": path, "content": "x"}));
    for (name, arguments) in [("read_file", json!({"path": path})), write, other] {
        let call = ToolCall {
            call_id: String::new(),
            name: name.into(),
            arguments: arguments.to_string(),
        };
        let told = match name.starts_with("edit") || name.starts_with("write") {
            true => format!(
                "{:?}",
                executor.plan(Tool::of(&call).unwrap(), &mut AccessLog::default())
            ),
            false => {
                executor
                    .carry_out(&call, &CallKey::new("", "", ""))
                    .unwrap()
                    .output
            }
        };
        assert!(!told.contains("s3cret"), "{name} {path:?}: {told}");
    }
}
