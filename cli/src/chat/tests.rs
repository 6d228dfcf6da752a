//! A conversation without a terminal and without a cluster: keys and lines go in, pictures come out.

use super::*;
use ratatui::Terminal;
use ratatui::backend::TestBackend;
use serde_json::json;

struct Scene {
    chat: Chat,
    terminal: Terminal<TestBackend>,
}

fn scene(width: u16, height: u16) -> Scene {
    Scene {
        chat: Chat::new(Theme { enabled: false }, Some("large".into())),
        terminal: Terminal::new(TestBackend::new(width, height)).expect("a terminal"),
    }
}

impl Scene {
    fn type_in(&mut self, text: &str) -> Option<ChatAction> {
        self.chat.paste(text);
        self.press(KeyCode::Enter)
    }

    fn press(&mut self, key: KeyCode) -> Option<ChatAction> {
        self.chat.key(KeyEvent::from(key))
    }

    /// Events as the request with this number gives them.
    fn hear(&mut self, id: u64, events: &[Value]) {
        for event in events {
            let line = json!({"id": id, "event": event});
            assert!(self.chat.hear(&line).is_none());
        }
    }

    fn picture(&mut self) -> String {
        self.terminal
            .draw(|frame| self.chat.draw(frame))
            .expect("drawn");
        let buffer = self.terminal.backend().buffer();
        let width = usize::from(buffer.area.width);
        let rows = buffer.content.chunks(width).map(|row| {
            let row: String = row.iter().map(ratatui::buffer::Cell::symbol).collect();
            row.trim_end().to_owned()
        });
        rows.collect::<Vec<_>>().join("\n")
    }
}

fn event(event: Value) -> Value {
    json!({"type": "event", "seq": 1, "event": event})
}

fn started(turn: u32, text: &str) -> Value {
    event(
        json!({"type": "turn_started", "turn": turn, "request_id": "r", "model": "large", "workspace_id": "",
                 "task": {"task": "ask", "text": text}}),
    )
}

/// A question, a change that is asked for, its verdict and the answer.
fn play(scene: &mut Scene) {
    let wish = scene.type_in("Why does the total block?");
    assert!(
        matches!(
            wish,
            Some(ChatAction::Run {
                id: 1,
                text: false,
                ..
            })
        ),
        "{wish:?}"
    );
    scene.hear(
        1,
        &[
            json!({"type": "session", "session_id": "s", "title": "Why does the total block?"}),
            json!({"type": "attached", "node_id": "n2", "again": false}),
            started(1, "Why does the total block?"),
            event(
                json!({"type": "tool_call_intended", "turn": 1, "call_id": "c", "name": "edit_file",
                         "arguments": "{\"path\":\"lib/cart.ex\"}"}),
            ),
            json!({"type": "question", "call_id": "c", "name": "edit_file",
                   "preview": "  lib/cart.ex\n  -  def total, do: 1\n  +  def total, do: 2"}),
        ],
    );
}

#[test]
fn a_change_is_asked_for_and_its_outcome_shown() {
    let mut scene = scene(60, 16);
    play(&mut scene);
    insta::assert_snapshot!("question", scene.picture());
    assert!(
        scene.press(KeyCode::Char('x')).is_none(),
        "neither yes nor no"
    );
    let wish = scene.press(KeyCode::Char('y'));
    assert!(
        matches!(
            wish,
            Some(ChatAction::Answer {
                id: 1,
                words: "yes",
                ..
            })
        ),
        "{wish:?}"
    );
    scene.hear(
        1,
        &[
            event(json!({"type": "tool_call_finished", "turn": 1, "call_id": "c", "status": "ok", "accesses": [],
                "output": {"inline": ""}, "changes": [{"path": "lib/cart.ex", "before": {"inline": "a\n"}, "after": {"inline": "b\n"}}],
                "verdict": {"steps": [{"name": "parse", "status": "passed", "detail": "", "duration_ms": 1}, {"name": "tests", "status": "failed", "detail": "1 test, 1 failure", "duration_ms": 1}]}})),
            json!({"type": "delta", "kind": "text", "text": "It **waits**"}),
        ],
    );
    assert!(scene.picture().contains("It waits") || scene.picture().contains("It **waits"));
    scene.hear(
        1,
        &[event(
            json!({"type": "model_replied", "turn": 1, "call_id": "m", "provider": "p", "stop": "end_turn", "usage": {"input_tokens": 1, "output_tokens": 2},
            "content": [{"type": "text", "text": "It **waits** for `Price`:\n\n- one\n- two"}]}),
        )],
    );
    let ended = json!({"id": 1, "result": {"text": "It waits"}, "exit_code": 0});
    assert!(scene.chat.hear(&ended).is_none());
    assert!(!scene.chat.is_working());
    insta::assert_snapshot!("answer", scene.picture());
}

#[test]
fn questions_wait_for_their_turn_and_esc_ends_what_runs() {
    let mut scene = scene(40, 10);
    scene.type_in("one");
    assert!(scene.type_in("two").is_none());
    assert!(scene.picture().contains("1 waiting"));
    assert!(matches!(
        scene.press(KeyCode::Esc),
        Some(ChatAction::Cancel { id: 1 })
    ));
    let ended = json!({"id": 1, "error": {"code": "interrupted", "message": "interrupted", "hint": ""}, "exit_code": 130});
    let next = scene.chat.hear(&ended);
    assert!(
        matches!(next, Some(ChatAction::Run { id: 2, .. })),
        "{next:?}"
    );
    let late = json!({"id": 1, "event": {"type": "delta", "kind": "text", "text": "late"}});
    scene.chat.hear(&late);
    assert!(
        !scene.picture().contains("late"),
        "a request that ended has no say"
    );
}

#[test]
fn an_earlier_session_is_shown_and_a_verb_prints_its_text() {
    let mut scene = scene(40, 14);
    let wish = scene.chat.resume("s".into());
    assert!(
        matches!(
            wish,
            ChatAction::Run {
                id: 1,
                text: false,
                ..
            }
        ),
        "{wish:?}"
    );
    let events = [
        json!({"seq": 1, "event": {"type": "turn_started", "turn": 1, "request_id": "r", "model": "", "workspace_id": "", "task": {"task": "undo", "turn": 0}}}),
        json!({"seq": 2, "event": {"type": "turn_finished", "turn": 1, "end": {"end": "limit_reached", "limit": "tokens"}}}),
    ];
    let ended = json!({"id": 1, "result": {"session": {"title": "Cart"}, "events": events}, "exit_code": 0});
    assert!(scene.chat.hear(&ended).is_none());
    let wish = scene.type_in("/list nodes");
    assert!(
        matches!(
            wish,
            Some(ChatAction::Run {
                id: 2,
                text: true,
                ..
            })
        ),
        "{wish:?}"
    );
    let ended = json!({"id": 2, "result": {}, "text": "NODE  STATE\nn1    up\n", "exit_code": 0});
    scene.chat.hear(&ended);
    scene.type_in("/fly");
    insta::assert_snapshot!("earlier", scene.picture());
}

#[test]
fn no_size_breaks_the_picture() {
    for (width, height) in [(1, 1), (20, 6), (21, 7), (39, 9), (400, 60)] {
        let mut scene = scene(width, height);
        play(&mut scene);
        scene.picture();
        scene.press(KeyCode::Char('n'));
        scene
            .chat
            .paste("a long line that has to go on below, with wide letters 日本語");
        let picture = scene.picture();
        assert_eq!(
            picture.lines().count().max(1),
            usize::from(height).max(1),
            "{picture}"
        );
    }
}
