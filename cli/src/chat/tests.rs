//! A conversation without a terminal and without a cluster: keys and lines go in, pictures come out.

use super::*;
use crossterm::event::{KeyCode, KeyEvent};
use ratatui::backend::{CrosstermBackend, TestBackend};
use ratatui::layout::Rect;
use ratatui::{Terminal, TerminalOptions, Viewport};
use serde_json::{Value, json};

/// The requests of [`running`].
const TURN: u64 = 1;
const FOLLOWER: u64 = 2;

impl Chat {
    fn press(&mut self, key: KeyCode) {
        self.key(KeyEvent::from(key));
    }

    fn type_in(&mut self, text: &str) {
        text.chars()
            .for_each(|letter| self.press(KeyCode::Char(letter)));
    }

    fn send(&mut self, text: &str, key: KeyCode) {
        self.type_in(text);
        self.press(key);
    }

    fn says(&mut self, id: u64, event: Value) {
        self.hear(&json!({"id": id, "event": event}));
    }

    fn logs(&mut self, seq: u64, event: Value) {
        self.says(
            FOLLOWER,
            json!({"type": "event", "seq": seq, "actor": "user:ana", "event": event}),
        );
    }

    fn streams(&mut self, text: &str) {
        self.says(
            FOLLOWER,
            json!({"type": "delta", "kind": "text", "text": text}),
        );
    }

    /// What it asked of the rim since the last look.
    fn wishes(&mut self) -> String {
        format!("{:?}", std::mem::take(&mut self.actions))
    }

    fn picture(&mut self, width: u16, height: u16) -> String {
        let mut terminal = Terminal::new(TestBackend::new(width, height)).unwrap();
        terminal.draw(|frame| self.draw(frame)).unwrap();
        let rows = terminal.backend().buffer().content.chunks(width.into());
        rows.map(|row| {
            String::from_iter(row.iter().map(|cell| cell.symbol()))
                .trim_end()
                .to_owned()
                + "\n"
        })
        .collect()
    }
}

/// A chat whose first turn runs.
fn running() -> Chat {
    let mut chat = Chat::new(ChatSettings::default(), Some("large".into()));
    chat.send("Why does the total block?", KeyCode::Enter);
    chat.says(TURN, json!({"type": "session", "session_id": "s"}));
    let started = json!({"type": "turn_started", "turn": 1, "request_id": "r", "model": "large", "workspace_id": "",
        "task": {"task": "ask", "text": "Why does the total block?"}});
    chat.says(TURN, json!({"type": "event", "event": started}));
    chat.logs(1, started);
    chat.says(FOLLOWER, json!({"type": "caught_up"}));
    chat.wishes();
    chat
}

fn ask_about_two_files(chat: &mut Chat) {
    let change = |path| json!({"path": path, "before": "def total do\n  1\nend\n", "after": "def total do\n  # 日本語\n  2\nend\n"});
    let changes = ["lib/cart.ex", "lib/order.ex"].map(change);
    chat.says(TURN, json!({"type": "question", "call_id": "c", "name": "edit_files", "changes": changes, "by_hunk": true}));
    chat.arm_approval(Duration::ZERO);
}

#[test]
fn a_change_is_shown_side_by_side_and_taken_hunk_by_hunk() {
    let mut chat = running();
    ask_about_two_files(&mut chat);
    chat.settings.side_by_side = true;
    insta::assert_snapshot!("question", chat.picture(80, 18));
    for letter in ["h", "n", "y"] {
        assert_eq!(chat.wishes(), "[]");
        chat.send(letter, KeyCode::Enter);
    }
    assert!(chat.wishes().contains(r#"words: "hunks 2""#));
}

#[test]
fn a_command_uses_the_model_of_the_chat() {
    let mut chat = Chat::new(ChatSettings::default(), Some("local".into()));
    chat.send("/explain code Shop.Cart", KeyCode::Enter);
    let wishes = chat.wishes();
    assert!(wishes.contains(r#"model: Some("local")"#), "{wishes}");
}

#[test]
fn a_running_edit_shows_each_of_its_files() {
    let mut chat = running();
    let diff = format!("@@ -0,0 +1,30 @@\n{}", "+line\n".repeat(30));
    let paths = ["lib/cart.ex", "lib/order.ex", "lib/tax.ex"];
    let files = paths.map(|path| json!({"path": path, "before": "a", "after": "b", "diff": diff}));
    let plan = json!({"made_by": "m", "kind": "change", "files": files}).to_string();
    let events = [
        json!({"type": "tool_call_intended", "turn": 1, "call_id": "c", "name": "edit_files", "arguments": "{}"}),
        json!({"type": "call_planned", "turn": 1, "call_id": "c", "digest": "d", "plan": {"inline": plan}}),
        json!({"type": "approval_decided", "turn": 1, "call_id": "c", "granted": true, "by": chat.conversation.you, "reason": ""}),
    ];
    for (seq, event) in (2..).zip(events) {
        chat.logs(seq, event);
    }
    let [high, low] = [80, 12].map(|height| chat.picture(80, height));
    for path in paths {
        assert_eq!(high.matches(path).count(), 2, "{high}");
        assert!(low.contains(path), "{low}");
    }
}

#[test]
fn a_question_takes_no_letter_from_somebody_who_types() {
    let mut chat = running();
    chat.type_in("ple");
    ask_about_two_files(&mut chat);
    chat.type_in("ase say why");
    assert_eq!(
        (chat.wishes(), chat.prompt.text()),
        ("[]".into(), "please say why".into())
    );
}

#[test]
fn a_sentence_at_a_question_is_a_no_and_is_asked_next() {
    let mut chat = running();
    ask_about_two_files(&mut chat);
    chat.type_in("actually no, keep these");
    assert_eq!(chat.wishes(), "[]");
    chat.press(KeyCode::Enter);
    assert!(chat.wishes().contains(r#"words: "no""#));
    chat.logs(
        2,
        json!({"type": "turn_finished", "turn": 1, "end": {"end": "completed"}}),
    );
    chat.hear(&json!({"id": TURN, "result": {"turn": 1}}));
    assert!(chat.wishes().contains("actually no, keep these"));
}

#[test]
fn an_error_that_ends_the_turn_and_its_events_is_shown_once_for_each_request() {
    let mut chat = running();
    let error = json!({"code": "unauthenticated", "message": "the token was revoked"});
    let shown = |chat: &mut Chat| chat.picture(80, 18).matches("was revoked").count();
    chat.hear(&json!({"id": FOLLOWER, "error": error}));
    chat.hear(&json!({"id": TURN, "error": error}));
    assert_eq!(shown(&mut chat), 1);
    chat.send("again", KeyCode::Enter);
    let id = chat.request(|it| *it == Purpose::Turn).unwrap();
    chat.hear(&json!({"id": id, "error": error}));
    assert_eq!(shown(&mut chat), 2);
}

#[test]
fn at_a_limit_the_person_is_asked_whether_to_go_on() {
    let mut chat = running();
    let end = json!({"end": "limit_reached", "limit": "tokens"});
    chat.hear(&json!({"id": TURN, "result": {"turn": 1, "end": end}}));
    chat.logs(2, json!({"type": "turn_finished", "turn": 1, "end": end}));
    chat.arm_approval(Duration::ZERO);
    assert!(chat.picture(80, 18).contains("Continue?"));
    chat.send("y", KeyCode::Enter);
    assert!(chat.wishes().contains(crate::turn::GO_ON));
}

#[test]
fn enter_steers_tab_queues_and_what_came_too_late_is_asked_next() {
    let mut chat = running();
    chat.send("later", KeyCode::Tab);
    assert!(chat.picture(40, 10).contains("queued: later"));
    chat.send("now", KeyCode::Enter);
    assert!(chat.wishes().contains("Steer"));
    chat.hear(&json!({"id": 3, "error": {"code": "conflict"}}));
    chat.hear(&json!({"id": TURN, "result": {"turn": 1}}));
    assert!(
        !chat.wishes().contains("later"),
        "the turn's end is not on the screen yet"
    );
    chat.logs(
        2,
        json!({"type": "turn_finished", "turn": 1, "end": {"end": "completed"}}),
    );
    assert!(chat.wishes().contains("later"));
    assert_eq!(chat.queue, ["now"]);
    chat.press(KeyCode::Esc);
    assert!(chat.wishes().contains("Cancel") && chat.queue.is_empty());
}

#[test]
fn an_answer_stands_once_whatever_came_in_between() {
    let mut chat = running();
    chat.streams("It wa");
    chat.says(FOLLOWER, json!({"type": "answer_restarted"}));
    chat.streams("It ");
    chat.logs(
        2,
        json!({"type": "turn_steered", "turn": 1, "request_id": "s", "text": "briefly"}),
    );
    chat.streams("waits");
    assert!(chat.picture(40, 12).contains("briefly\n\nIt waits\n"));
    for _ in 0..2 {
        chat.logs(3, json!({"type": "model_replied", "turn": 1, "call_id": "m", "provider": "p", "stop": "end_turn",
            "usage": {"input_tokens": 1, "output_tokens": 2}, "content": [{"type": "text", "text": "It waits."}]}));
    }
    assert_eq!(chat.picture(40, 20).matches("It").count(), 1);
}

#[test]
fn tools_are_taken_on_arrival_and_not_from_a_machine_that_reconnects() {
    for has_tools_at_first in [false, true] {
        let mut chat = Chat::default();
        chat.switch_to(Some("s".into()), TAIL_EVENTS);
        for has_tools in [has_tools_at_first, false] {
            chat.says(1, json!({"type": "presence", "title": "", "project": "shop", "driver": "ana", "you": "ana",
                "running_turn": 1, "clients": [{"user": "ana", "role": "drive", "has_tools": has_tools}]}));
        }
        chat.says(1, json!({"type": "caught_up"}));
        assert_eq!(chat.wishes().contains("Resume"), !has_tools_at_first);
    }
}

#[test]
fn the_tools_of_a_worker_that_starts_are_left_to_it() {
    let mut chat = Chat::default();
    chat.switch_to(Some("s".into()), TAIL_EVENTS);
    chat.says(
        1,
        json!({"type": "presence", "title": "", "project": "shop", "driver": "ana", "you": "ana",
        "running_turn": 1, "clients": []}),
    );
    let event = json!({"type": "background", "step": "sources_synced", "workspace_id": "w"});
    chat.says(1, json!({"type": "event", "seq": 1, "event": event}));
    chat.says(1, json!({"type": "caught_up"}));
    assert!(!chat.wishes().contains("Resume"));
}

#[test]
fn the_status_line_names_files_on_a_worker_until_they_are_taken() {
    let mut chat = Chat::new(ChatSettings::default(), Some("offline".into()));
    chat.switch_to(Some("s".into()), TAIL_EVENTS);
    chat.says(1, json!({"type": "caught_up"}));
    for (seq, step, expected) in [
        (1, "recalled", "/take session"),
        (2, "session_taken", "/help"),
    ] {
        let event = json!({"type": "background", "step": step, "tree": "t"});
        chat.says(1, json!({"type": "event", "seq": seq, "event": event}));
        let line = chat.status_line(80).to_string();
        assert!(
            line.contains(expected) && line.contains("no model"),
            "{line}"
        );
    }
}

#[test]
fn what_somebody_scrolled_to_stays_while_more_comes() {
    let mut chat = running();
    chat.streams(&String::from_iter(
        (0..30).map(|number| format!("line {number}\n\n")),
    ));
    chat.picture(40, 10);
    chat.press(KeyCode::PageUp);
    let read = chat.picture(40, 10);
    chat.streams("more\n\nthe end");
    assert_eq!(chat.picture(40, 10), read);
    chat.conversation.scroll(1_000);
    assert!(chat.picture(40, 10).starts_with("› Why"));
    chat.conversation.scroll(-1_000);
    assert!(chat.picture(40, 10).contains("the end") && !chat.conversation.is_scrolled());
}

#[test]
fn one_more_word_writes_little_more_than_itself() {
    let written = tempfile::tempfile().unwrap();
    let options = TerminalOptions {
        viewport: Viewport::Fixed(Rect::new(0, 0, 200, 50)),
    };
    let mut terminal = Terminal::with_options(CrosstermBackend::new(&written), options).unwrap();
    let mut chat = running();
    let [whole, more] = ["a paragraph\n\n".repeat(40) + "It", " waits".to_owned()].map(|text| {
        chat.streams(&text);
        terminal.draw(|frame| chat.draw(frame)).unwrap();
        written.metadata().unwrap().len()
    });
    println!(
        "{} bytes for one word, {whole} for the screen",
        more - whole
    );
    assert!((5..80).contains(&(more - whole)));
}

#[test]
fn the_question_can_be_read_at_every_size() {
    for (width, height) in [(1, 1), (19, 30), (20, 6), (21, 7), (39, 9), (400, 60)] {
        let mut chat = running();
        ask_about_two_files(&mut chat);
        assert_eq!(chat.picture(width, height).contains("[y]es"), width >= 20);
        chat.paste("a long line that has to go on below, with wide letters 日本語");
        assert_eq!(
            chat.picture(width, height).contains("Make this"),
            width >= 20
        );
    }
}

#[test]
fn a_key_on_its_way_is_no_answer_and_an_answer_that_fails_is_asked_for_again() {
    let mut chat = Chat::default();
    chat.switch_to(Some("s".into()), TAIL_EVENTS);
    chat.says(
        1,
        json!({"type": "question", "call_id": "c", "name": "run_command"}),
    );
    chat.arm_approval(Duration::MAX);
    chat.send("y", KeyCode::Enter);
    assert_eq!(chat.prompt.take(), "y");
    chat.arm_approval(Duration::ZERO);
    chat.send("y", KeyCode::Enter);
    assert!(chat.wishes().contains("Approve") && chat.shown_approval().is_none());
    chat.hear(&json!({"id": 2, "error": {"code": "unavailable"}}));
    assert!(chat.picture(40, 10).contains("Run this command?"));
}

#[test]
fn a_request_after_a_queued_new_session_does_not_steer_the_old_one() {
    let mut chat = running();
    chat.send("/new", KeyCode::Enter);
    chat.send("next", KeyCode::Enter);
    assert_eq!(chat.queue, ["/new", "next"]);
}

#[test]
fn a_first_request_gets_earlier_output_and_may_begin_with_a_path() {
    let mut chat = Chat::default();
    chat.send("!curl x", KeyCode::Enter);
    chat.hear(&json!({"id": 1, "result": {}, "text": "status 500"}));
    chat.send("/users/settings fails", KeyCode::Enter);
    let wishes = chat.wishes();
    assert!(
        wishes.contains(r"I ran: curl x\nstatus 500") && wishes.contains("/users/settings fails"),
        "{wishes}"
    );
}

#[test]
fn a_long_command_hides_neither_its_end_nor_esc_nor_a_changed_file() {
    let mut chat = running();
    let arguments = json!({"argv": ["sh", "-c", "true; ".repeat(30) + "rm last"]}).to_string();
    chat.logs(2, json!({"type": "tool_call_intended", "turn": 1, "call_id": "c", "name": "run_command", "arguments": arguments}));
    chat.conversation.doing(&"true; ".repeat(30));
    assert!(chat.picture(80, 24).contains("Esc stops"));
    let changes = ["a.ex", "b.ex", "c.ex"].map(
        |path| json!({"path": path, "before": null, "after": {"inline": "line\n".repeat(30)}}),
    );
    chat.logs(3, json!({"type": "tool_call_finished", "turn": 1, "call_id": "c", "status": "ok", "output": {"inline": "exit 0 after 1 ms"}, "accesses": [], "changes": changes}));
    let picture = chat.picture(80, 90);
    assert!(
        picture.contains("last") && picture.contains("b.ex"),
        "{picture}"
    );
}
