//! Calls for embeddings in every dialect, and their answers.

use super::*;

const ASKED: &str = r#"{"input": ["one", "two \\ ü"], "model": "team", "encoding_format": "float", "dimensions": 2, "user": "u"}"#;

fn embedding(provider: Dialect, body: &str) -> Result<Embedding, Error> {
    let glance = Glance::of(CLIENT, body.as_bytes())?;
    Embedding::new(provider, "m", body.as_bytes(), &glance)
}

fn sent(provider: Dialect, base_url: &str) -> (String, String) {
    let call = embedding(provider, ASKED).unwrap();
    let body = String::from_utf8(call.bodies()[0].to_vec()).unwrap();
    (call.url(base_url), body)
}

#[test]
fn each_provider_is_asked_in_its_words() {
    for provider in [Dialect::OpenaiChat, Dialect::OpenaiResponses] {
        let (url, body) = sent(provider, "http://host/v1");
        assert_eq!(url, "http://host/v1/embeddings");
        assert_eq!(body, ASKED.replace("\"team\"", "\"m\""));
    }
    let (url, body) = sent(Dialect::Gemini, "http://host");
    assert_eq!(url, "http://host/v1beta/models/m:batchEmbedContents");
    let part = |text: &str| {
        format!(
            r#"{{"model":"models/m","content":{{"parts":[{{"text":"{text}"}}]}},"outputDimensionality":2}}"#
        )
    };
    let parts = [part("one"), part(r"two \\ ü")].join(",");
    assert_eq!(body, format!(r#"{{"requests":[{parts}]}}"#));
    let (url, body) = sent(Dialect::Ollama, "http://host/");
    assert_eq!(url, "http://host/api/embed");
    assert_eq!(
        body,
        r#"{"model":"m","input":["one","two \\ ü"],"truncate":false,"dimensions":2}"#
    );
}

#[test]
fn every_answer_becomes_openais() {
    let answers = [
        (
            Dialect::Gemini,
            r#"{"embeddings":[{"values":[0.25,-1]},{"values":[0.1,0]}],"usageMetadata":{"promptTokenCount":5}}"#,
        ),
        (
            Dialect::Ollama,
            r#"{"model":"m","embeddings":[[0.25,-1],[0.1,0]],"prompt_eval_count":5}"#,
        ),
    ];
    for (provider, answer) in answers {
        let call = embedding(provider, ASKED).unwrap();
        let (bytes, usage) = call.reply(vec![Bytes::from(answer)], "team").unwrap();
        let expected = concat!(
            r#"{"object":"list","data":[{"object":"embedding","index":0,"embedding":[0.25,-1.0]},"#,
            r#"{"object":"embedding","index":1,"embedding":[0.1,0.0]}],"model":"team","#,
            r#""usage":{"prompt_tokens":5,"total_tokens":5}}"#
        );
        assert_eq!(String::from_utf8_lossy(&bytes), expected, "{provider}");
        assert_eq!(usage.input, 5);
        // as OpenAI's SDKs ask
        let call = embedding(provider, &ASKED.replace("float", "base64")).unwrap();
        let (bytes, _) = call.reply(vec![Bytes::from(answer)], "team").unwrap();
        let text = String::from_utf8_lossy(&bytes).into_owned();
        assert!(text.contains(r#""embedding":"AACAPgAAgL8=""#), "{text}");
    }
    let own = r#"{"object":"list","data":[{"embedding":[1]}],"model":"m","usage":{"prompt_tokens":3,"total_tokens":3}}"#;
    let call = embedding(Dialect::OpenaiChat, ASKED).unwrap();
    let (bytes, usage) = call.reply(vec![Bytes::from(own)], "team").unwrap();
    assert_eq!((&*bytes, usage.input), (own.as_bytes(), 3));
}

#[test]
fn what_no_provider_can_carry_is_refused_by_name() {
    let cases = [
        (r#"{"model":"m"}"#, "input: missing"),
        (r#"{"model":"m","input":[]}"#, "input: empty"),
        (
            r#"{"model":"m","input":[1,2]}"#,
            "input: cannot be translated",
        ),
        (
            r#"{"model":"m","input":[[1]]}"#,
            "input: cannot be translated",
        ),
        (r#"{"model":"m","input":{}}"#, "input: must be"),
        (
            r#"{"model":"m","input":"x","encoding_format":"int8"}"#,
            "encoding_format: neither",
        ),
        (
            r#"{"model":"m","input":"x","input_type":"query"}"#,
            "input_type",
        ),
    ];
    for (body, expected) in cases {
        let error = embedding(Dialect::Ollama, body).unwrap_err().to_string();
        assert!(error.starts_with(expected), "{body}: {error}");
    }
    let error = embedding(Dialect::Anthropic, ASKED).unwrap_err();
    assert!(matches!(error, Error::Unsupported { .. }), "{error}");
}

#[test]
fn an_answer_with_other_vectors_is_malformed() {
    let call = embedding(Dialect::Ollama, ASKED).unwrap();
    for answer in [
        "",
        "[]",
        "{}",
        r#"{"embeddings":[[1]]}"#,
        r#"{"embeddings":[["a"],[1]]}"#,
    ] {
        let error = call.reply(vec![Bytes::from(answer)], "team").unwrap_err();
        assert!(matches!(error, Error::Malformed(_)), "{answer}: {error}");
    }
    let call = embedding(Dialect::OpenaiChat, ASKED).unwrap();
    assert!(call.reply(vec![Bytes::from("{}")], "team").is_err());
}
