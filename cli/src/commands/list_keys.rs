//! `aiex list keys`

use super::json_replies;
use crate::environment::time_zone;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::table::{table, time};
use aiex_proto::v1::ListKeysRequest;
use serde_json::json;

pub(super) fn run(invocation: &Invocation) -> Result<Exit, Error> {
    let listed =
        invocation.call(async |client| Ok(client.list_keys(ListKeysRequest {}).await?))?;
    let keys = listed.keys;
    let document = json!({"keys": keys.iter().map(json_replies::derived).collect::<Vec<_>>()});
    invocation.output.either(&document, |theme| {
        let zone = time_zone();
        let row = |key: &aiex_proto::v1::KeyInfo| {
            let (set, version) = (time(key.set_unix_ms, &zone), key.cluster_key.to_string());
            [key.name.clone(), set, key.set_by.clone(), version]
        };
        let rows: Vec<_> = keys.iter().map(row).collect();
        let empty = "no provider keys are stored in the cluster";
        table(["KEY", "SET", "BY", "KEY VERSION"], &rows, empty, theme)
    })?;
    Ok(Exit::Done)
}
