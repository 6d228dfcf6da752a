//! Files that are large or not UTF-8: read by range and searched, but not edited. And what a search says it left out.

use super::*;

fn put_bytes(kit: &Kit, path: &str, bytes: &[u8]) {
    fs::write(kit.project.path().join(path), bytes).unwrap();
}

fn search(kit: &Kit, pattern: &str, path: &str) -> String {
    kit.run("search_text", json!({"pattern": pattern, "path": path}))
        .output
}

fn edit(kit: &Kit, path: &str) -> String {
    let edits = json!([{"old": "a", "new": "b"}]);
    kit.run("edit_file", json!({"path": path, "edits": edits}))
        .output
}

#[test]
fn a_large_file_is_searched_and_read_by_range() {
    let kit = kit();
    // characters of three bytes, so that some lie across the ends of pieces
    let row = format!("{}\n", "€".repeat(333));
    kit.put(
        "a.sql",
        &format!("{}CREATE TRIGGER round;\n", row.repeat(5_000)),
    );
    kit.put("lib/b.ex", "round(x)\n");
    let found = "a.sql:5001:CREATE TRIGGER round;";
    assert_eq!(
        search(&kit, "round", ""),
        format!("lib/b.ex:1:round(x)\n{found}")
    );
    assert_eq!(search(&kit, "[^€]", "a.sql"), found);
    let read = |range: Value| kit.run("read_file", range).output;
    let header = "of 5001 (cannot be edited: it is above 4 MiB)";
    assert_eq!(
        read(json!({"path": "a.sql", "start_line": 5_000})),
        format!("a.sql lines 5000-5001 {header}\n{row}CREATE TRIGGER round;\n")
    );
    assert_eq!(
        read(json!({"path": "a.sql"})),
        format!(
            "a.sql lines 1-61 {header}\n{}[cut; continue with start_line 62]",
            row.repeat(61)
        )
    );
    assert!(edit(&kit, "a.sql").contains("5000022 bytes, more than the limit of 4194304"));
}

#[test]
fn other_encodings_are_shown_converted_and_never_written() {
    let kit = kit();
    let utf16 = "\u{feff}one\ncafé au lait\n"
        .encode_utf16()
        .flat_map(u16::to_le_bytes);
    let late_nul = [&[b'x'; 9_000][..], b"\0\ncaf\xc3\xa9 au lait\n"].concat();
    for (bytes, refusal) in [
        (
            b"one\ncaf\xe9 au lait\n\xe2\x82".to_vec(),
            "not valid UTF-8 (first bad byte at offset 7)",
        ),
        (utf16.collect(), "binary file"),
        (late_nul, "binary file"),
    ] {
        put_bytes(&kit, "menu.txt", &bytes);
        assert_eq!(search(&kit, "café.au", ""), "menu.txt:2:café au lait");
        let read = kit.run(
            "read_file",
            json!({"path": "menu.txt", "start_line": 2, "end_line": 2}),
        );
        assert!(
            read.output.ends_with("is shown converted)\ncafé au lait\n"),
            "{}",
            read.output
        );
        assert!(edit(&kit, "menu.txt").contains(refusal), "{refusal}");
        assert_eq!(
            fs::read(kit.project.path().join("menu.txt")).unwrap(),
            bytes
        );
    }
}

#[test]
fn a_long_line_is_cut_and_a_match_in_it_is_shown() {
    let kit = kit();
    kit.put(
        "a.json",
        &format!("{0}needle{0}\nnext\n", "é".repeat(50_000)),
    );
    assert_eq!(
        search(&kit, "needle", ""),
        format!("a.json:1:…{}needle{}…", "é".repeat(40), "é".repeat(254))
    );
    let read = kit.run("read_file", json!({"path": "a.json"})).output;
    assert!(read.starts_with("a.json lines 1-1 of 2 hash "));
    assert!(read.ends_with("éé\n[line 1 is cut: it has 200007 bytes]"));
}

#[test]
fn a_search_names_what_it_left_out() {
    let kit = kit();
    kit.put(".gitignore", "log/\n");
    kit.put("log/dev.log", "needle\n");
    for number in 0..7 {
        put_bytes(&kit, &format!("{number}.png"), b"needle\0");
    }
    // holes take no disk
    for (path, size) in [
        ("dump", 600 << 20),
        ("huge", 5 << 30),
        ("one_line", 12 << 20),
    ] {
        kit.put(path, &"text\n".repeat(2_000));
        let file = fs::File::options()
            .write(true)
            .open(kit.project.path().join(path));
        file.unwrap().set_len(size).unwrap();
    }
    assert_eq!(
        search(&kit, "needle", ""),
        "no matches in 2 files\n\
         [not searched, as a search reads at most 512 MiB; give a file as `path`: dump]\n\
         [not searched, above 4 GiB: huge]\n\
         [not searched from a line above 32 MiB on: one_line]\n\
         [not searched, binary: 0.png, 1.png, 2.png, 3.png, 4.png and 2 more]\n\
         [not searched, ignored by Git: log]"
    );
    assert_eq!(
        search(&kit, "needle", "log/dev.log"),
        "log/dev.log:1:needle"
    );
    assert!(search(&kit, "needle", "0.png").contains("is a binary file"));
}

#[test]
fn a_search_names_the_ignored_files_that_it_skipped() {
    let kit = kit();
    kit.put(".gitignore", ".env\n/tmp\n/_build\n");
    for path in [".env", "tmp/log", "_build/a"] {
        kit.put(path, "needle");
    }
    let told = kit.run("search_text", json!({"pattern": "needle"})).output;
    assert!(
        told.contains("ignored by Git") && told.ends_with(".env, tmp]"),
        "{told}"
    );
}
