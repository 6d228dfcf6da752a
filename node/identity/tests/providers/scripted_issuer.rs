//! An issuer on a loopback port that returns scripted responses and records the requests. It ends with the process.

use aiex_identity::{Config, Error, Identity, RelyingParty, SignOnStep};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD as BASE64, Engine as _};
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING as ES256, EcdsaKeyPair, KeyPair as _};
use serde_json::{Value, json};
use std::collections::HashMap;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

pub(crate) const NOW_MS: i64 = 5_000_000;
pub(crate) const DISCOVERY: &str = "/.well-known/openid-configuration";

pub(crate) struct ScriptedIssuer {
    pub(crate) url: String,
    key: EcdsaKeyPair,
    routes: Arc<Mutex<HashMap<String, Route>>>,
}

#[derive(Default)]
struct Route {
    /// The next one is last; the first one repeats.
    responses: Vec<(u16, String)>,
    requests: Vec<Value>,
}

impl ScriptedIssuer {
    pub(crate) fn start(metadata: Value) -> Self {
        let _installed_before = rustls::crypto::ring::default_provider().install_default();
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let random = SystemRandom::new();
        let key = EcdsaKeyPair::generate_pkcs8(&ES256, &random).unwrap();
        let issuer = Self {
            url: format!("http://{}", listener.local_addr().unwrap()),
            key: EcdsaKeyPair::from_pkcs8(&ES256, key.as_ref(), &random).unwrap(),
            routes: Arc::default(),
        };
        let url = &issuer.url;
        let mut usual = json!({"issuer": url, "jwks_uri": format!("{url}/keys")});
        for name in [
            "authorization",
            "device_authorization",
            "token",
            "userinfo",
            "revocation",
        ] {
            usual[format!("{name}_endpoint")] = format!("{url}/{name}").into();
        }
        issuer.always(DISCOVERY, 200, with(usual, metadata));
        let (x, y) = issuer.key.public_key().as_ref()[1..].split_at(32);
        let key = json!({"kty": "EC", "x": BASE64.encode(x), "y": BASE64.encode(y)});
        issuer.always("/keys", 200, json!({"keys": [key]}));
        let device = json!({"device_code": "d", "user_code": "U", "verification_uri": url});
        issuer.always("/device_authorization", 200, device);
        issuer.always("/userinfo", 200, person());
        issuer.always("/revocation", 200, "");
        issuer.issues(person());
        let routes = Arc::clone(&issuer.routes);
        std::thread::spawn(move || {
            listener
                .incoming()
                .for_each(|it| serve(it.unwrap(), &routes));
        });
        issuer
    }

    pub(crate) fn always(&self, path: &str, status: u16, body: impl ToString) {
        let mut routes = self.routes.lock().unwrap();
        routes.entry(path.to_owned()).or_default().responses = vec![(status, body.to_string())];
    }

    pub(crate) fn once(&self, path: &str, status: u16, body: impl ToString) {
        let mut routes = self.routes.lock().unwrap();
        routes
            .get_mut(path)
            .unwrap()
            .responses
            .push((status, body.to_string()));
    }

    /// The form of each request, with its header `authorization` as one more field.
    pub(crate) fn requests(&self, path: &str) -> Vec<Value> {
        self.routes.lock().unwrap()[path].requests.clone()
    }

    pub(crate) fn issues(&self, claims: Value) {
        let tokens =
            json!({"id_token": self.sign(claims), "access_token": "a", "refresh_token": "new"});
        self.always("/token", 200, tokens);
    }

    pub(crate) fn sign(&self, claims: Value) -> String {
        let usual = json!({"iss": self.url, "aud": "app", "sub": "7", "exp": 6_000});
        let parts = [json!({"alg": "ES256"}), with(usual, claims)];
        let text = parts.map(|part| BASE64.encode(part.to_string())).join(".");
        let signature = self.key.sign(&SystemRandom::new(), text.as_bytes());
        format!("{text}.{}", BASE64.encode(signature.unwrap()))
    }

    pub(crate) fn party(&self, settings: Value) -> RelyingParty {
        let group = json!({"name": "beam", "roles": ["developer"]});
        let usual = json!({"issuer": self.url, "client_id": "app", "group": [group]});
        let config: Config = serde_json::from_value(with(usual, settings)).unwrap();
        config.check().unwrap();
        let secret = config.client_secret.clone().map(Into::into);
        RelyingParty::new(config, secret).unwrap()
    }

    pub(crate) async fn login(&self, settings: Value) -> Result<Identity, Error> {
        let party = self.party(settings);
        let begun = party.begin_on_device().await?;
        match party.finish(&begun.pending, "", NOW_MS).await? {
            SignOnStep::Done(identity) => Ok(identity),
            SignOnStep::Waiting { .. } => panic!("the sign-on is still pending"),
        }
    }
}

pub(crate) fn person() -> Value {
    json!({"sub": "7", "email": "kim@shop.test", "email_verified": true, "groups": ["beam"]})
}

/// Replaces fields of an object; null removes one.
pub(crate) fn with(mut object: Value, changes: Value) -> Value {
    let fields = object.as_object_mut().unwrap();
    fields.extend(changes.as_object().unwrap().clone());
    fields.retain(|_, value| !value.is_null());
    object
}

pub(crate) fn fields(form: &[u8]) -> Value {
    url::form_urlencoded::parse(form).into_owned().collect()
}

#[track_caller]
pub(crate) fn assert_fails<T>(result: Result<T, impl ToString>, part: &str) {
    let message = result.err().map(|it| it.to_string()).unwrap_or_default();
    assert!(message.contains(part), "{part:?} is not in {message:?}");
}

fn serve(mut stream: TcpStream, routes: &Mutex<HashMap<String, Route>>) {
    let mut reader = BufReader::new(&stream);
    let lines = (&mut reader).lines().map(Result::unwrap);
    let head: Vec<_> = lines.take_while(|line| !line.is_empty()).collect();
    let header = |name: &str| head.iter().find_map(|line| line.strip_prefix(name));
    let mut form = vec![0; header("content-length: ").map_or(0, |it| it.parse().unwrap())];
    reader.read_exact(&mut form).unwrap();
    let mut routes = routes.lock().unwrap();
    let route = routes.get_mut(head[0].split(' ').nth(1).unwrap()).unwrap();
    route.requests.push(with(
        fields(&form),
        json!({"authorization": header("authorization: ")}),
    ));
    let (status, body) = route.responses.last().unwrap().clone();
    if route.responses.len() > 1 {
        route.responses.pop();
    }
    write!(
        stream,
        "HTTP/1.1 {status} -\r\nconnection: close\r\n\r\n{body}"
    )
    .unwrap();
}
