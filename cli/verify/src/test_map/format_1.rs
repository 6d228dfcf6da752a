//! Reads the test maps of 0.4.0 and 0.5.0.
//!
//! Their records have no date, and were made when fewer kinds of input were recorded. So they still say which tests use
//! a function, but each file runs once more before it is left out.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::{TestMap, TestRecord, decode};
use crate::inputs::Input;

const FORMAT: &[u8] = b"aiex test map 1\n";

#[derive(Deserialize)]
struct StoredMap {
    inputs: Vec<(Input, u64)>,
    records: BTreeMap<String, Vec<StoredRecord>>,
}

#[derive(Deserialize)]
struct StoredRecord {
    own: Vec<u32>,
    shared: Vec<u32>,
    duration_ms: u64,
    is_warm: bool,
}

pub(super) fn read(bytes: &[u8]) -> Option<TestMap> {
    let stored: StoredMap = decode(bytes, FORMAT)?;

    let without_date = |record: StoredRecord| TestRecord {
        own: record.own,
        shared: record.shared,
        duration_ms: record.duration_ms,
        is_warm: record.is_warm,
        day: None,
    };
    let records = stored.records.into_iter();
    let records =
        records.map(|(path, records)| (path, records.into_iter().map(without_date).collect()));

    Some(TestMap {
        inputs: stored.inputs,
        records: records.collect(),
        ..TestMap::default()
    })
}
