//! Skipping the texts that were clean before changes nothing of what a provider gets.

use super::request_text::is_attachment;
use super::*;
use crate::Payer;
use aiex_redaction::{Config, rewrite_json_strings};
use proptest::prelude::*;

const PEOPLE: [&str; 2] = ["ana", "ben"];
/// A secret only behind a name, or once the node knows it as a provider's key.
const VALUE: &str = "Zq81hTk0-Wm52xLp9-Rv73nBc4-Yd64gHs2-Ju95fKa1-Xe06wMo8-Ci17tNb3-Qp28";

/// Few texts, so that they come again; all are long enough to be remembered.
fn texts() -> Vec<String> {
    let code = "defmodule Shop do\n  def total(order), do: Enum.sum(order.prices)\nend\n";
    let token = format!("ghp_{}", "a1B2".repeat(10));
    vec![
        code.to_owned(),
        VALUE.to_owned(),
        format!("{code}it is {VALUE}"),
        format!("{code}password: \"{VALUE}\""),
        format!("{code}it is hunter2hunter2"),
        format!("{code}password: \"hunter2hunter2\""),
        format!("{code}{token}"),
        format!("{code}CUST-12345678"),
        // an attachment under one name, a text with a secret under another
        format!("{token}+{}", "A/".repeat(150)),
        // too long to be known again
        format!("secret: \"{}\"", "x9Y".repeat(100)),
        "x9Y".repeat(100),
    ]
}

/// Where `%` stands for a text.
const PLACES: [&str; 7] = [
    r#"{"content":%}"#,
    r#"{"signature":%}"#,
    r#"{"data":%}"#,
    r#"{"password":%}"#,
    r#"{"input":{"password":%}}"#,
    r#"{"input":{"path":%}}"#,
    r#"{"input":{"signature":%}}"#,
];

#[derive(Debug, Clone)]
enum Happening {
    /// Person, and text and place of each message.
    GatewayCall(usize, Vec<(usize, usize)>),
    TurnCall(usize, Vec<usize>),
    ProviderKeyLearned,
}

fn happenings() -> impl Strategy<Value = Vec<Happening>> {
    use proptest::collection::vec;
    let (person, text) = (0..PEOPLE.len(), 0..texts().len());
    let messages = vec((text.clone(), 0..PLACES.len()), 1..5);
    let one = prop_oneof![
        20 => (person.clone(), messages).prop_map(|(who, said)| Happening::GatewayCall(who, said)),
        6 => (person, vec(text, 1..4)).prop_map(|(who, said)| Happening::TurnCall(who, said)),
        1 => Just(Happening::ProviderKeyLearned),
    ];
    vec(one, 1..30)
}

fn scanner() -> SecretScanner {
    let patterns = [("customer".to_owned(), "CUST-[0-9]{8}".to_owned())].into();
    SecretScanner::new(&Config { patterns }).unwrap()
}

fn payer(user: &str) -> Payer {
    Payer {
        user: user.to_owned(),
        ..Payer::default()
    }
}

fn gateway_call(user: &str, messages: &[String]) -> ClientCall {
    let body = format!(r#"{{"model":"m","messages":[{}]}}"#, messages.join(","));
    let call = ClientCall::new(
        Dialect::OpenaiChat,
        body.into(),
        &Default::default(),
        String::new(),
        0,
    );
    call.unwrap().paid_by(payer(user))
}

fn message(place: &str, text: &str) -> String {
    place.replace('%', &serde_json::to_string(text).unwrap())
}

fn turn_call(user: &str, texts: impl Iterator<Item = String>) -> ModelRequest {
    let message = aiex_session::Message {
        role: aiex_session::Role::User,
        content: texts.map(|text| ContentBlock::Text { text }).collect(),
    };
    ModelRequest {
        payer: payer(user),
        messages: vec![message],
        ..crate::gateway::tests::request()
    }
}

/// Redacts as if no text had ever been seen: decodes, searches and rewrites all of them.
fn redact_all(
    scanner: &SecretScanner,
    seen: &mut SeenSecrets,
    mut visit: impl FnMut(&mut dyn FnMut(&str) -> Option<String>),
) -> Option<Placeholders> {
    let found = scanner.scan(seen, |search| {
        visit(&mut |text| {
            search(text);
            None
        });
    });
    let found = found.unwrap()?;
    if !found.counts().is_empty() {
        *seen = found.seen();
    }
    visit(&mut |text| found.hide(text));
    Some(found)
}

fn visit_body(body: &mut Vec<u8>, change: &mut dyn FnMut(&str) -> Option<String>) {
    let changed = rewrite_json_strings(body, &TOOL_DATA, |field, text| {
        if is_opaque(field) || is_attachment(field.key, text) {
            return None;
        }
        if field.is_free_form && text.len() <= 512 {
            change(&format!("\"{}\": \"{text}\"", field.key));
        }
        if ["content", "text"].contains(&field.key) {
            change(&format!("{text}\n"));
        }
        change(text)
    });
    if let Some(changed) = changed {
        *body = changed;
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 100, ..ProptestConfig::default() })]

    #[test]
    fn a_provider_gets_what_a_search_of_every_text_would_leave(happenings in happenings()) {
        let (mut plain, texts) = (scanner(), texts());
        let redactor = Redactor::new(plain.clone());
        let mut seen = PEOPLE.map(|_| SeenSecrets::default());
        for happening in happenings {
            let (found, expected) = match happening {
                Happening::ProviderKeyLearned => {
                    plain.know(VALUE);
                    Arc::make_mut(&mut lock(&redactor.scanner)).know(VALUE);
                    continue;
                }
                Happening::GatewayCall(who, said) => {
                    let messages: Vec<_> = said.iter().map(|&(text, place)| message(PLACES[place], &texts[text])).collect();
                    let call = gateway_call(PEOPLE[who], &messages);
                    let mut body = call.body.to_vec();
                    let expected = redact_all(&plain, &mut seen[who], |change| visit_body(&mut body, change));
                    let (redacted, _) = redactor.redact(&call).unwrap();
                    prop_assert_eq!(str::from_utf8(&redacted.call.body), str::from_utf8(&body));
                    (redacted.placeholders, expected)
                }
                Happening::TurnCall(who, said) => {
                    let mut said: Vec<_> = said.iter().map(|&text| texts[text].clone()).collect();
                    let call = turn_call(PEOPLE[who], said.iter().cloned());
                    let expected = redact_all(&plain, &mut seen[who], |change| said.iter_mut().for_each(|text| {
                        change(&format!("{text}\n"));
                        replace(text, change);
                    }));
                    let (redacted, _) = redactor.redact(&call).unwrap();
                    prop_assert_eq!(&redacted.call.messages, &turn_call("", said.into_iter()).messages);
                    (redacted.placeholders, expected)
                }
            };
            prop_assert_eq!(found.as_ref().map(Placeholders::counts), expected.as_ref().map(Placeholders::counts));
        }
    }
}

#[test]
fn only_what_is_new_for_a_person_is_searched() {
    let redactor = Redactor::new(scanner());
    let file = |number| format!("# {number}\n{}", texts()[0].repeat(20));
    let mut messages: Vec<_> = (0..100)
        .map(|number| message(PLACES[0], &file(number)))
        .collect();
    let searched =
        |user, messages: &[String]| redactor.redact(&gateway_call(user, messages)).unwrap().1;
    let all = searched("ana", &messages);
    assert!(all > 130_000, "{all}");
    messages.push(message(PLACES[0], &file(100)));
    assert_eq!(searched("ana", &messages), file(100).len() as u64);
    assert!(searched("ben", &messages) > all);
    // a secret costs one more search of everything, and from then on only that of its own text
    messages.push(message(PLACES[0], &texts()[5]));
    searched("ana", &messages);
    assert!(searched("ana", &messages) > all);
    assert_eq!(searched("ana", &messages), texts()[5].len() as u64);

    let turn = turn_call("ana", (0..100).map(file));
    let searched = || redactor.redact(&turn).unwrap().1;
    assert!(searched() >= all && searched() < 100);
}
