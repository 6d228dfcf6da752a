//! Prompts of every shape: within the budget, valid for providers, stable at their start.

use super::*;
use aiex_session::Content;
use proptest::prelude::*;

fn tokenizer() -> Tokenizer {
    Tokenizer::o200k().unwrap()
}

fn user(text: &str) -> Message {
    Message {
        role: Role::User,
        content: vec![ContentBlock::Text { text: text.into() }],
    }
}

fn said(text: &str) -> Message {
    Message {
        role: Role::Assistant,
        content: vec![ContentBlock::Text { text: text.into() }],
    }
}

/// A call and its result of about `words` tokens.
fn step(id: usize, words: usize) -> [Message; 2] {
    let id = format!("call-{id}");
    let call = ContentBlock::ToolUse {
        id: id.clone(),
        name: "read_file".into(),
        arguments: "{\"path\":\"lib/a.ex\"}".into(),
    };
    let output = (0..words).map(|word| format!("line {word}\n")).collect();
    let result = ContentBlock::ToolResult {
        failed_step: None,
        id,
        output,
        is_error: false,
    };
    [
        Message {
            role: Role::Assistant,
            content: vec![call],
        },
        Message {
            role: Role::User,
            content: vec![result],
        },
    ]
}

fn file(path: &str, text: &str) -> Shown {
    Shown {
        whole: None,
        kind: "file".into(),
        source: path.into(),
        version: String::new(),
        reason: "search rank 1".into(),
        text: Content::Inline(text.into()),
    }
}

static NOTHING: BTreeMap<usize, Vec<Shown>> = BTreeMap::new();
static NO_EARLIER: std::sync::LazyLock<Earlier> = std::sync::LazyLock::new(Earlier::default);

fn input<'a>(
    transcript: &'a [Message],
    turn_begins: usize,
    total_tokens: u32,
) -> AssembleInput<'a> {
    AssembleInput {
        system: "You work on Elixir projects.",
        tools: &[],
        rules: None,
        earlier: &NO_EARLIER,
        transcript,
        turn_begins,
        shown: &NOTHING,
        budget: Budget {
            total_tokens,
            compact_at_percent: 40,
        },
    }
}

/// Checks what must hold of every prompt.
fn check(assembled: &Assembled, input: &AssembleInput<'_>) {
    let tokenizer = tokenizer();
    assert!(assembled.total_tokens <= input.budget.total_tokens);
    assert_eq!(
        assembled.total_tokens,
        assembled.items.iter().map(|item| item.tokens).sum::<u32>()
    );
    let messages: u32 = assembled
        .messages
        .iter()
        .map(|message| crate::tokens::message_tokens(tokenizer, message))
        .sum();
    let tools: u32 = input.tools.iter().map(|tool| tokenizer.count(tool)).sum();
    let recounted = tokenizer.count(&assembled.system) + tools + messages;
    assert!(
        recounted <= assembled.total_tokens,
        "{recounted} > {}",
        assembled.total_tokens
    );

    assert_eq!(assembled.messages[0].role, Role::User);
    let (mut calls, mut results) = (Vec::new(), Vec::new());
    for (at, message) in assembled.messages.iter().enumerate() {
        if at > 0 {
            assert_ne!(
                message.role,
                assembled.messages[at - 1].role,
                "roles alternate"
            );
        }
        for block in &message.content {
            match block {
                ContentBlock::ToolUse { id, .. } => calls.push(id.clone()),
                ContentBlock::ToolResult { id, .. } => results.push(id.clone()),
                _ => {}
            }
        }
    }
    assert_eq!(calls, results, "each call has its result");
    let ContentBlock::Text { text } = &input.transcript[input.turn_begins].content[0] else {
        panic!("a request")
    };
    let all: Vec<&ContentBlock> = assembled.messages.iter().flat_map(|m| &m.content).collect();
    assert!(
        all.iter()
            .any(|block| matches!(block, ContentBlock::Text { text: t } if t == text))
    );
}

#[test]
fn everything_goes_in_when_there_is_room() {
    let mut second = user("second");
    let text = "a note".into();
    second.content.push(ContentBlock::Text { text });
    let transcript = [
        vec![user("first"), said("done"), second],
        step(1, 20).into(),
    ]
    .concat();
    let tools = ["{\"name\":\"read_file\"}".to_owned()];
    let shown = BTreeMap::from([(2, vec![file("lib/a.ex", "defmodule A do\nend\n")])]);
    let rules = Rules {
        source: "AGENTS.md",
        text: "Use pipes.",
        prompt_tokens_max: 10_000,
    };
    let input = AssembleInput {
        tools: &tools,
        rules: Some(rules),
        shown: &shown,
        ..input(&transcript, 2, 10_000)
    };
    let assembled = assemble(tokenizer(), &input).unwrap();
    check(&assembled, &input);
    let kinds = assembled.items.iter().map(|item| item.kind.name());
    let expected = [
        "system",
        "tools",
        "rules",
        "transcript",
        "transcript",
        "code",
        "prompt",
        "transcript",
        "transcript",
    ];
    assert_eq!(kinds.collect::<Vec<_>>(), expected);
    assert!(assembled.system.ends_with("Use pipes.\n"));
    assert_eq!(assembled.messages.len(), 5);
    let texts = assembled.messages[2].content.iter().map(block_text);
    let in_order = ["defmodule A do\nend\n", "a note", "second"];
    assert_eq!(texts.collect::<Vec<_>>(), in_order, "the task comes last");
}

/// Turns that each plant a rule, a decision and a fact.
fn planted(turns: usize, words: usize) -> (Vec<Message>, Vec<String>) {
    let (mut transcript, mut facts) = (Vec::new(), Vec::new());
    for turn in 0..turns {
        let rule = format!("Never call the price table {turn} from a view.");
        let decision =
            format!("I decided for an ETS table named `cache_{turn}`, because it is read often.");
        let fact = format!("The limit of queue {turn} is {}.", 1_000 + turn);
        transcript.push(user(&format!("Now do part {turn}. {rule}")));
        transcript.push(said(&decision));
        transcript.extend((0..4).flat_map(|id| step(turn * 10 + id, words)));
        transcript.push(said(&format!("Done. {fact}")));
        facts.extend([rule, decision, fact]);
    }
    (transcript, facts)
}

#[test]
fn ten_new_beginnings_keep_what_was_said() {
    let (transcript, facts) = planted(60, 250);
    let (mut beginnings, mut last, mut kept_tokens) = (0, 0, 0_u64);
    let mut whole_tokens = 0_u64;
    for turn_begins in
        (0..transcript.len()).filter(|at| history_truncation::is_request(&transcript[*at]))
    {
        let transcript = &transcript[..=turn_begins];
        let input = input(transcript, turn_begins, 24_000);
        let assembled = assemble(tokenizer(), &input).unwrap();
        check(&assembled, &input);
        let begins = begins(tokenizer(), &input);
        beginnings += usize::from(begins != last);
        if beginnings > 10 {
            break;
        }
        last = begins;
        kept_tokens += u64::from(assembled.total_tokens);
        let all = transcript
            .iter()
            .map(|message| crate::tokens::message_tokens(tokenizer(), message));
        whole_tokens += all.map(u64::from).sum::<u64>();
        let text = format!("{:?}", assembled.messages);
        let turn = transcript
            .iter()
            .filter(|message| history_truncation::is_request(message))
            .count()
            - 1;
        let lost: Vec<&String> = facts[..turn * 3]
            .iter()
            .filter(|fact| !text.contains(*fact))
            .collect();
        assert!(lost.is_empty(), "turn {turn} lost {lost:#?}");
    }
    assert!(beginnings >= 10, "{beginnings} new beginnings");
    assert!(
        kept_tokens < whole_tokens / 3,
        "{kept_tokens} of {whole_tokens} tokens"
    );
}

#[test]
fn a_prompt_begins_like_the_one_before_but_for_new_beginnings() {
    let (transcript, _) = planted(30, 80);
    let (mut before, mut changes, mut prompts): (Option<Assembled>, _, _) = (None, 0, 0);
    let asked = |at: &usize| transcript[*at].role == Role::User;
    for at in (0..transcript.len()).filter(asked) {
        let turn_begins = (0..=at)
            .rev()
            .find(|at| history_truncation::is_request(&transcript[*at]))
            .unwrap();
        let input = input(&transcript[..=at], turn_begins, 24_000);
        let assembled = assemble(tokenizer(), &input).unwrap();
        check(&assembled, &input);
        let is_same = |before: &Assembled| assembled.messages.starts_with(&before.messages);
        changes += usize::from(!before.as_ref().is_none_or(is_same));
        prompts += 1;
        before = Some(assembled);
    }
    assert!(
        changes * 10 <= prompts,
        "{changes} of {prompts} prompts begin anew"
    );
}

#[test]
fn recorded_compactions_give_the_prompts_that_all_messages_give() {
    let (compactions, _) = compacted_along(&planted(25, 250).0, 24_000);
    assert!(compactions >= 5);
}

#[test]
fn in_a_large_window_every_summary_is_written_before_its_prompt() {
    let (compactions, prepared) = compacted_along(&planted(60, 230).0, 60_000);
    assert!(compactions >= 8, "{compactions}");
    assert_eq!(prepared, compactions);
}

/// Prepares and records compactions as an actor does; gives how many there were, and how many of them were prepared.
fn compacted_along(transcript: &[Message], tokens: u32) -> (usize, usize) {
    fn short<'a>(
        it: &'a aiex_session::KeptConversation,
        earlier: &'a Earlier,
        tokens: u32,
    ) -> AssembleInput<'a> {
        let turn_begins = it.turn_begins.unwrap_or(it.messages.len());
        AssembleInput {
            earlier,
            ..input(&it.messages, turn_begins, tokens)
        }
    }
    let (mut recorded, mut earlier) = (
        aiex_session::KeptConversation::default(),
        Earlier::default(),
    );
    let (mut turn_begins, mut compactions, mut prepared) = (0, 0, 0);
    for (at, message) in transcript.iter().enumerate() {
        if history_truncation::is_request(message) {
            recorded.turn_begins = None;
            prepare_compaction(tokenizer(), &short(&recorded, &earlier, tokens));
            (turn_begins, recorded.turn_begins) = (at, Some(recorded.messages.len()));
        }
        recorded.messages.push(message.clone());
        if message.role == Role::Assistant {
            continue;
        }
        if let Some(due) = due_compaction(tokenizer(), &short(&recorded, &earlier, tokens)) {
            earlier = earlier.after(&recorded, &due);
            recorded = recorded.compacted(due.kept_messages);
            compactions += 1;
            prepared += usize::from(earlier.has_summary(due.summary_tokens_max));
        }
        let asked = short(&recorded, &earlier, tokens);
        let prompt = assemble(tokenizer(), &asked).unwrap();
        check(&prompt, &asked);
        if prompt.is_full {
            prepare_compaction(tokenizer(), &asked);
        }
        let whole = assemble(tokenizer(), &input(&transcript[..=at], turn_begins, tokens));
        assert!(prompt.messages == whole.unwrap().messages, "message {at}");
    }
    assert!(recorded.messages.len() < transcript.len() / 5);
    (compactions, prepared)
}

#[test]
fn what_150_requests_said_is_known_at_their_end() {
    let (mut transcript, facts) = planted(150, 150);
    transcript.push(user("What is left to do?"));
    let input = input(&transcript, transcript.len() - 1, 64_000);
    let assembled = assemble(tokenizer(), &input).unwrap();
    check(&assembled, &input);
    let text = format!("{:?}", assembled.messages);
    let lost: Vec<&String> = facts.iter().filter(|fact| !text.contains(*fact)).collect();
    assert!(lost.is_empty(), "lost {lost:#?}");
    assert!(begins(tokenizer(), &input) > 0);
}

#[test]
fn a_request_that_nearly_fills_the_window_does_not_begin_anew_with_every_step() {
    let mut transcript = vec![user(&"word ".repeat(14_000))];
    let (mut last, mut beginnings) = (0, 0);
    for id in 0..60 {
        transcript.extend(step(id, 150));
        let input = input(&transcript, 0, 24_000);
        check(&assemble(tokenizer(), &input).unwrap(), &input);
        let begins = begins(tokenizer(), &input);
        beginnings += usize::from(begins != last);
        last = begins;
    }
    assert!((5..=20).contains(&beginnings), "{beginnings} of 60 prompts");
}

#[test]
fn a_running_turn_keeps_its_request_and_its_newest_step() {
    let mut transcript = vec![user("first"), said("ok"), user("go on with this")];
    for id in 0..60 {
        transcript.extend(step(id, 300));
        let input = input(&transcript, 2, 12_000);
        let assembled = assemble(tokenizer(), &input).unwrap();
        check(&assembled, &input);
        assert_eq!(
            assembled.messages.last(),
            transcript.last(),
            "the newest is whole"
        );
    }
}

#[test]
fn what_cannot_fit_is_an_error_that_says_how_much_it_needs() {
    let long = "word ".repeat(5_000);
    let transcript = [user(&long)];
    let refused = assemble(tokenizer(), &input(&transcript, 0, 1_000)).unwrap_err();
    let Error::BudgetTooSmall {
        needed_tokens,
        budget_tokens: 1_000,
    } = refused
    else {
        panic!("{refused}")
    };
    assert!(assemble(tokenizer(), &input(&transcript, 0, needed_tokens)).is_ok());
    assert!(assemble(tokenizer(), &input(&transcript, 0, needed_tokens - 1)).is_err());
    for (transcript, at) in [(&[][..], 0), (&transcript[..], 1), (&[said("x")][..], 0)] {
        let refused = assemble(tokenizer(), &input(transcript, at, 1_000)).unwrap_err();
        assert!(matches!(refused, Error::NoPrompt { .. }), "{refused}");
    }
}

#[test]
fn no_budget_is_exceeded_by_the_note_of_what_was_left_out() {
    // in a session's first turn the note stands in the turn's own request
    let mut transcript = vec![user("Fix the total.")];
    transcript.extend((0..6).flat_map(|id| step(id, 60)));
    for total in 60..1_500 {
        let input = input(&transcript, 0, total);
        match assemble(tokenizer(), &input) {
            Ok(assembled) => check(&assembled, &input),
            Err(refused) => assert!(matches!(refused, Error::BudgetTooSmall { .. }), "{refused}"),
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn no_prompt_is_over_its_budget(
        turns in prop::collection::vec(prop::collection::vec(0_usize..400, 0..5), 1..8),
        text in "(\\PC|[ \n]){0,80}",
        files in prop::collection::vec(1_usize..900, 0..6),
        total in 60_u32..6_000,
    ) {
        let mut transcript = Vec::new();
        let mut turn_begins = 0;
        let last = turns.len() - 1;
        for (number, steps) in turns.into_iter().enumerate() {
            turn_begins = transcript.len();
            transcript.push(user(&format!("request {number} {text}")));
            for (at, words) in steps.into_iter().enumerate() {
                transcript.extend(step(number * 10 + at, words));
            }
            if number != last {
                transcript.push(said(&text));
            }
        }
        let files = files.iter().map(|bytes| file("lib/a.ex", &"x = y(1)\n".repeat(*bytes / 9)));
        let shown = BTreeMap::from([(0, files.clone().take(1).collect()), (turn_begins, files.collect())]);
        let input = AssembleInput { shown: &shown, ..input(&transcript, turn_begins, total) };
        match assemble(tokenizer(), &input) {
            Ok(assembled) => {
                check(&assembled, &input);
                prop_assert_eq!(&assemble(tokenizer(), &input).unwrap(), &assembled);
            }
            Err(Error::BudgetTooSmall { needed_tokens, .. }) => prop_assert!(needed_tokens > total),
            Err(other) => return Err(TestCaseError::fail(other.to_string())),
        }
    }
}

#[test]
fn the_smallest_prompt_still_has_what_steered_the_turn() {
    let messages = [
        &[user("go")][..],
        &step(0, 900),
        &[user("but keep the old name")],
        &step(1, 900),
    ]
    .concat();
    let whole = aiex_session::KeptConversation {
        messages,
        turn_begins: Some(0),
        ..Default::default()
    };
    let compaction = Compaction {
        kept_messages: 2,
        summary_tokens_max: 500,
        ..Compaction::default()
    };
    let summarised = Earlier::default().after(&whole, &compaction);
    for (earlier, conversation) in [
        (&Earlier::default(), whole.clone()),
        (&summarised, whole.compacted(2)),
    ] {
        let within = |tokens| {
            assemble(
                tokenizer(),
                &AssembleInput {
                    earlier,
                    ..input(&conversation.messages, 0, tokens)
                },
            )
        };
        let Err(Error::BudgetTooSmall { needed_tokens, .. }) = within(10) else {
            panic!("it fits")
        };
        assert!(
            format!("{:?}", within(needed_tokens).unwrap().messages).contains("keep the old name")
        );
    }
}
