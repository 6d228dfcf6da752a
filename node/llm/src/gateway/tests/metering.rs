//! Every attempt is admitted before it is sent and settled exactly once, however it ends.

use super::*;
use crate::error::ErrorKind;
use crate::metering_trait::{Bill, Intent, Reservation};
use futures_util::future::BoxFuture;
use futures_util::{FutureExt, StreamExt};
use std::time::Duration;

/// Writes down who is asked and how each ended; refuses targets by name.
#[derive(Default)]
struct Ledger {
    refused: Option<&'static str>,
    /// `elsewhere` of its refusals.
    elsewhere: bool,
    lines: Arc<Mutex<Vec<String>>>,
}

struct Page(String, Arc<Mutex<Vec<String>>>);

impl Meter for Ledger {
    fn reserve(&self, intent: Intent) -> BoxFuture<'_, Result<Box<dyn Reservation>, Error>> {
        let refused = self.refused == Some(&*intent.target);
        let kind = ErrorKind::Budget {
            retry_after_ms: None,
            elsewhere: self.elsewhere,
        };
        let page = Page(intent.target, Arc::clone(&self.lines));
        async move {
            match refused {
                true => Err(Error::new(kind, "used up")),
                false => Ok(Box::new(page) as Box<dyn Reservation>),
            }
        }
        .boxed()
    }
}

impl Reservation for Page {
    fn settle(self: Box<Self>, bill: &Bill) {
        let (input, output) = (bill.usage.input, bill.usage.output);
        let line = format!("{} {} {input}+{output}", self.0, bill.outcome.code());
        self.1.lock().unwrap().push(line);
    }
}

/// Asks, reads so many steps of the answer, and goes away.
async fn lines_of(players: &[&Arc<Player>], ledger: Ledger, steps: usize) -> Vec<String> {
    let lines = Arc::clone(&ledger.lines);
    let gateway = gateway_of(Config::default(), players).metered_by(Arc::new(ledger));
    let asked = ModelRequest {
        prompt_tokens: 70,
        ..request()
    };
    let answer = tokio::time::timeout(Duration::from_secs(1), gateway.call(asked));
    if let Ok(Ok(mut answer)) = answer.await {
        for _ in 0..steps {
            if answer.next().await.is_none() {
                break;
            }
        }
    }
    let lines = lines.lock().unwrap();
    lines.clone()
}

#[tokio::test(start_paused = true)]
async fn however_an_attempt_ends_it_is_settled_once() {
    let server = || Play::Refuse(ErrorKind::Server);
    let cases: [(&[Play], usize, &[&str]); 7] = [
        // the player tells no usage
        (&[Play::Answer], 9, &["a/m answered 70+1"]),
        // "hi" is half a token, and counts as one
        (&[Play::Answer], 1, &["a/m abandoned 70+1"]),
        (&[Play::Answer], 0, &["a/m abandoned 70+1"]),
        (&[Play::Break], 9, &["a/m cut 70+1"]),
        (&[Play::Vanish], 9, &["a/m cut 70+1"]),
        (&[Play::Hang], 9, &["a/m abandoned 70+0"]),
        (&[server()], 9, &["a/m server 0+0", "b/m answered 70+1"]),
    ];
    for (plays, steps, expected) in cases {
        let (a, b) = (Player::new("a", plays), Player::new("b", &[]));
        let lines = lines_of(&[&a, &b], Ledger::default(), steps).await;
        assert_eq!(lines, expected, "{steps} steps");
    }
}

#[tokio::test(start_paused = true)]
async fn nobody_is_asked_whose_budget_is_used_up() {
    for (elsewhere, expected) in [(true, &["b/m answered 70+1"][..]), (false, &[])] {
        let (a, b) = (Player::new("a", &[]), Player::new("b", &[]));
        let ledger = Ledger {
            refused: Some("a/m"),
            elsewhere,
            ..Ledger::default()
        };
        let lines = lines_of(&[&a, &b], ledger, 9).await;
        assert_eq!(lines, expected);
        assert_eq!(a.asked(), 0);
    }
}
