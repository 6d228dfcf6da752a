//! Planted secrets never reach a provider, and answers that name them work.

use crate::security::harness::{Company, Words, assert_has};
use aiex_scripted_provider::{Script, Step};
use aiex_tests::ScriptedModel;
use anyhow::{Context, Result};
use serde_json::{Value, json};
use std::io::{self, Read as _, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::mpsc::{Receiver, channel};

const SECRET: &str = "Zq8planted4ForThisTest9xW";
const MASTER_KEY: [u8; 32] = [7; 32];

/// Passes connections on to the provider, and tells every byte that goes there.
fn wiretap(provider: &ScriptedModel) -> Result<(String, Receiver<Vec<u8>>)> {
    let (listener, (tell, heard)) = (TcpListener::bind("127.0.0.1:0")?, channel());
    let (root, far) = (
        format!("http://{}", listener.local_addr()?),
        provider.root().replace("http://", ""),
    );
    std::thread::spawn(move || -> io::Result<()> {
        for near in listener.incoming().take(200) {
            let (mut near, mut far, tell) = (near?, TcpStream::connect(&far)?, tell.clone());
            let (mut from, mut to) = (far.try_clone()?, near.try_clone()?);
            std::thread::spawn(move || {
                io::copy(&mut from, &mut to).and(to.shutdown(Shutdown::Both))
            });
            std::thread::spawn(move || {
                let mut bytes = [0; 8192];
                while let Ok(count @ 1..) = near.read(&mut bytes) {
                    let _ = (
                        tell.send(bytes[..count].to_vec()),
                        far.write_all(&bytes[..count]),
                    );
                }
                far.shutdown(Shutdown::Both)
            });
        }
        Ok(())
    });
    Ok((root, heard))
}

/// Runs `work` and gives all that the provider was sent.
fn sent(script: Script, work: impl FnOnce(&Company) -> Result<()>) -> Result<String> {
    let (model, keys) = (ScriptedModel::start(script)?, tempfile::tempdir()?);
    std::fs::write(keys.path().join("master"), MASTER_KEY)?;
    std::fs::write(keys.path().join("provider"), "key")?;
    let ((root, heard), folder) = (wiretap(&model)?, keys.path().display());
    let providers = model
        .every_dialect(&format!("file:{folder}/provider"))
        .replace(&model.root(), &root);
    let config = format!(
        "{providers}[llm.redaction.patterns]\ncustomer = 'planted-\\d+'\n[cluster]\nmaster_key = \"file:{folder}/master\"\n"
    );
    let company = Company::start(1, &config)?;
    work(&company)?;
    let (sent, records) = (
        String::from_utf8(heard.try_iter().flatten().collect())?,
        json!(company.records("")?).to_string(),
    );
    assert_has(&records, "\"password\":");
    for (place, text) in [
        ("provider", &sent),
        ("audit log", &records),
        ("log", &company.cluster.nodes[0].log()?),
    ] {
        assert!(
            !text.contains("planted"),
            "a secret reached the {place}: {text}"
        );
    }
    Ok(sent)
}

/// What stands for the secret in every cluster of this master key.
fn placeholder() -> Result<String> {
    let sent = sent(Script::of_steps([Step::text("Yes.")]), |company| {
        company
            .admin
            .ends(0, &format!("ask --model over-openai PASSWORD={SECRET}"))
            .map(drop)
    })?;
    Ok(sent[sent.find("AIEX_SECRET_").context("a placeholder")?..][..24].to_owned())
}

#[test]
fn secrets_in_files_and_tool_output_stay_here_and_an_edit_still_fits() -> Result<()> {
    let placeholder = placeholder()?;
    let edit = json!({"search": format!("@password \"{placeholder}\""), "replace": format!("@kept \"{placeholder}\"")});
    let steps = [
        Step::tool("read_file", json!({"path": "lib/db.ex"}))
            .and_tool("run_command", json!({"argv": ["elixir", "show.txt"]})),
        Step::tool(
            "edit_file",
            json!({"path": "lib/db.ex", "edits": [edit], "verify": false}),
        ),
        Step::tool(
            "run_command",
            json!({"argv": ["elixir", "-v", "--token", placeholder]}),
        )
        .and_tool(
            "run_command",
            json!({"argv": [format!("PGPASSWORD={placeholder}"), "psql"]}),
        ),
        Step::text(format!("It is {placeholder}, grade A")),
    ];
    let sent = sent(Script::of_steps(steps), |company| {
        company.write(
            "lib/db.ex",
            format!("defmodule Db do\n  @password \"{SECRET}\"\nend\n"),
        )?;
        company.write("show.txt", "IO.write(\"customer plan\"); IO.puts(\"ted-4711 ghp_\" <> String.duplicate(\"planted\", 6))")?;
        let told = company
            .admin
            .ends(0, "ask --yes --model over-anthropic look at Db")?;
        assert_has(&told, &format!("It is {SECRET}, grade A"));
        assert_has(&company.read("lib/db.ex")?, &format!("@kept \"{SECRET}\""));
        Ok(())
    })?;
    assert_has(&sent, "customer AIEX_SECRET_");
    Ok(())
}

/// The text and the arguments that a client puts together from a stream.
fn deltas(stream: &str) -> String {
    let places = [
        "/choices/0/delta/content",
        "/choices/0/delta/tool_calls/0/function/arguments",
        "/delta/text",
        "/delta/partial_json",
        "/delta",
        "/candidates/0/content/parts/0/text",
        "/candidates/0/content/parts/0/functionCall/args/key",
    ];
    let frames = stream
        .lines()
        .filter_map(|line| serde_json::from_str::<Value>(line.strip_prefix("data:")?).ok());
    frames
        .flat_map(|frame| places.map(|place| Some(frame.pointer(place)?.as_str()?.to_owned())))
        .flatten()
        .collect()
}

#[test]
fn every_pair_of_dialects_gets_the_secret_back_across_chunk_borders() -> Result<()> {
    let (placeholder, text) = (placeholder()?, format!("password: \"{SECRET}\""));
    let answer = Step::text(format!("Use {placeholder}, grade A"))
        .and_tool("store", json!({"key": placeholder}));
    sent(Script::of_steps([Step { chunk_bytes: Some(61), ..answer }]), |company| {
        let ask = |path: &str, body: Value| company.http(0, company.cluster.token(), path, Some(&body));
        let messages = json!([{"role": "user", "content": text}]);
        let models = ["over-openai", "over-openai-responses", "over-anthropic", "over-gemini", "over-ollama"];
        for (model, stream) in models.into_iter().flat_map(|model| [(model, true), (model, false)]) {
            let chat = json!({"model": model, "stream": stream, "max_tokens": 999, "messages": messages});
            let google = format!("/v1beta/models/{model}:{}", if stream { "streamGenerateContent?alt=sse" } else { "generateContent" });
            for (path, body) in [
                ("/v1/chat/completions", chat.clone()),
                ("/v1/messages", chat),
                ("/v1/responses", json!({"model": model, "stream": stream, "input": text})),
                (&google, json!({"contents": [{"role": "user", "parts": [{"text": text}]}]})),
            ] {
                let (_, answer) = ask(path, body)?;
                let said = if stream { deltas(&answer) } else { answer.clone() };
                let is_whole = said.contains(&format!("Use {SECRET}, grade A")) && said.matches(SECRET).count() >= 2;
                assert!(is_whole && !answer.contains("AIEX_"), "{path} {model}: {answer}");
            }
        }
        assert_eq!(ask("/v1/messages/count_tokens", json!({"model": "over-anthropic", "messages": messages}))?.0, 200);
        assert_eq!(ask("/v1/embeddings", json!({"model": "over-openai", "input": [text]}))?.0, 200);
        Ok(())
    }).map(drop)
}

#[test]
fn secrets_in_the_data_of_a_tool_are_found_by_their_names_and_under_any() -> Result<()> {
    let data = json!({"password": SECRET, "more": {"signature": "planted-4711"}});
    let anthropic = json!({"model": "over-anthropic", "max_tokens": 9, "messages": [
        {"role": "user", "content": "log in"},
        {"role": "assistant", "content": [{"type": "tool_use", "id": "toolu_1", "name": "login", "input": data}]},
        {"role": "user", "content": [{"type": "tool_result", "tool_use_id": "toolu_1", "content": "done"}]},
    ]});
    let google = json!({"contents": [
        {"role": "user", "parts": [{"text": "log in"}]},
        {"role": "model", "parts": [{"functionCall": {"name": "login", "args": {}}}]},
        {"role": "user", "parts": [{"functionResponse": {"name": "login", "response": data}}]},
    ]});
    // a cluster each, as a node knows a secret again
    for (path, body) in [
        ("/v1/messages", anthropic),
        ("/v1beta/models/over-gemini:generateContent", google),
    ] {
        let sent = sent(
            Script::of_steps([Step::text("Yes."), Step::text("Yes.")]),
            |company| {
                company
                    .http(0, company.cluster.token(), path, Some(&body))
                    .map(drop)
            },
        )?;
        assert_has(&sent, r#""password":"AIEX_SECRET_"#);
    }
    Ok(())
}
