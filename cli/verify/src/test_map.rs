//! The test map: for each test file, the inputs with which it has passed.
//!
//! Records hold hashes of content, so they stay true on other branches and in other checkouts.

mod failures;
mod format_1;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, HashMap};

use serde::{Deserialize, Serialize};

use crate::{
    inputs::{Input, Inputs},
    recording::Recording,
};

/// The first bytes of a stored map. They change with the format, and with any rule for what an input is.
const FORMAT: &[u8] = b"aiex test map 2\n";
/// A record is valid for this many days, because the clock is an input of tests that nobody records.
const VALID_DAYS: u32 = 7;
/// Records of one file, for other branches and for undone edits.
const RECORDS_MAX: usize = 8;
/// Of one base, so that many edits do not push out the record of the commit that they began at.
const RECORDS_OF_A_BASE_MAX: usize = 4;

#[derive(Debug, Default, Serialize, Deserialize)]
pub struct TestMap {
    /// Records refer to these by position.
    inputs: Vec<(Input, u64)>,
    /// The newest first.
    records: BTreeMap<String, Vec<TestRecord>>,
    /// The files that have failed although they had a valid record. They depend on something that is not recorded.
    distrusted: BTreeSet<String>,
    /// The newest first.
    failed_runs: Vec<failures::FailedRun>,
}

#[derive(Debug, Serialize, Deserialize)]
struct TestRecord {
    own: Vec<u32>,
    shared: Vec<u32>,
    duration_ms: u64,
    is_warm: bool,
    /// The number of days since 1970 when the file ran, or `None` in a record of an earlier format.
    day: Option<u32>,
}

/// A test file that has just passed, or failed only as in the base.
pub struct PassedFile {
    pub(crate) path: String,
    own: BTreeSet<Input>,
    shared: BTreeSet<Input>,
    duration_ms: u64,
}

/// Why a test file has to run.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Outdated<'m> {
    /// What it used itself, and has changed since.
    pub changed: Vec<&'m Input>,
    /// The first change among what it shares with other files.
    pub shared: Option<&'m Input>,
    /// `None` without a record.
    pub duration_ms: Option<u64>,
    /// No input has changed, but the record has expired or is not trusted.
    pub is_unchanged: bool,
}

impl PassedFile {
    /// `None` when an input is another one `afterwards`: it is not known which of the two the tests saw.
    pub fn new(
        path: &str,
        run: &Recording<'_>,
        duration_ms: u64,
        [now, afterwards]: [&Inputs; 2],
    ) -> Option<Self> {
        let file = run.files.get(path)?;
        let own = file.own.clone();
        let mut shared = &run.common | &file.data;
        shared.insert(Input::Base(now.base));
        let is_steady = own
            .iter()
            .chain(&shared)
            .filter(|input| input.module().is_none())
            .all(|input| afterwards.is_known(input) && now.hash(input) == afterwards.hash(input));
        (is_steady && now.files.contains_key(path)).then(|| Self {
            path: path.to_owned(),
            shared: &shared - &own,
            own,
            duration_ms,
        })
    }

    /// Returns the paths that Git ignores, and that the file's own tests have looked at.
    pub(crate) fn ignored_files(&self) -> impl Iterator<Item = &String> {
        self.own.iter().filter_map(|input| match input {
            Input::IgnoredFile(path) => Some(path),
            _ => None,
        })
    }

    #[must_use]
    pub fn with_skipped(mut self, names: impl Iterator<Item = String>) -> Self {
        self.shared.extend(names.map(Input::SkippedTest));
        self
    }

    /// The record then holds only against the same base.
    #[must_use]
    pub fn with_old_failures(mut self, labels: Vec<String>) -> Self {
        self.own.extend(labels.into_iter().map(Input::OldFailure));
        self
    }
}

impl TestRecord {
    fn inputs(&self) -> impl Iterator<Item = usize> {
        self.own.iter().chain(&self.shared).map(|it| *it as usize)
    }

    fn has_same_inputs(&self, is_same: &[bool]) -> bool {
        self.inputs().all(|position| is_same[position])
    }

    /// Returns true if the record still says what the file would do now. A record from the future does not.
    fn is_valid(&self, is_same: &[bool], now: &Inputs) -> bool {
        let age = self.day.and_then(|day| now.today.checked_sub(day));
        age.is_some_and(|days| days < VALID_DAYS) && self.has_same_inputs(is_same)
    }
}

/// Decodes what follows the `format` line and the checksum of a stored map.
fn decode<T: serde::de::DeserializeOwned>(bytes: &[u8], format: &[u8]) -> Option<T> {
    let (checksum, body) = bytes.strip_prefix(format)?.split_first_chunk::<32>()?;

    if blake3::hash(body) != *checksum {
        return None;
    }
    postcard::from_bytes(body).ok()
}

impl TestMap {
    /// Reads a stored map. Damaged bytes give an empty map.
    pub fn from_bytes(bytes: &[u8]) -> Self {
        let is_whole = |map: &Self| {
            let of_records = map.records.values().flatten().flat_map(TestRecord::inputs);
            let failed = map.failed_runs.iter().flat_map(|run| &run.failed);
            let of_failures = failed.flat_map(|(_path, inputs)| inputs);

            of_records
                .chain(of_failures.map(|position| *position as usize))
                .all(|position| position < map.inputs.len())
        };

        let map = decode(bytes, FORMAT).or_else(|| format_1::read(bytes));
        map.filter(is_whole).unwrap_or_default()
    }

    pub fn to_bytes(&self) -> Vec<u8> {
        let body = postcard::to_stdvec(self).unwrap_or_default();
        [FORMAT, blake3::hash(&body).as_bytes(), &body].concat()
    }

    /// Those of `tests` that have not passed with the present inputs. A warm VM's records count only if `trusts_warm`.
    pub fn outdated<'t>(
        &self,
        tests: &'t BTreeSet<String>,
        now: &Inputs,
        trusts_warm: bool,
    ) -> BTreeMap<&'t str, Outdated<'_>> {
        let is_same = self.compared(now);
        let changes = |inputs: &[u32]| inputs.iter().filter(|at| !is_same[**at as usize]).count();
        let why = |record: &TestRecord| Outdated {
            changed: record
                .own
                .iter()
                .map(|it| *it as usize)
                .filter(|it| !is_same[*it])
                .map(|it| &self.inputs[it].0)
                .collect(),
            shared: record
                .shared
                .iter()
                .find(|at| !is_same[**at as usize])
                .map(|at| &self.inputs[*at as usize].0),
            duration_ms: Some(record.duration_ms),
            is_unchanged: record.has_same_inputs(&is_same) && (trusts_warm || !record.is_warm),
        };
        tests
            .iter()
            .filter_map(|path| {
                let records = self.records.get(path).map_or(&[][..], Vec::as_slice);
                let has_passed = !self.distrusted.contains(path)
                    && records.iter().any(|record| {
                        (trusts_warm || !record.is_warm) && record.is_valid(&is_same, now)
                    });
                (!has_passed).then(|| {
                    (
                        path.as_str(),
                        records
                            .iter()
                            .min_by_key(|record| {
                                [&record.shared, &record.own].map(|inputs| changes(inputs))
                            })
                            .map(why)
                            .unwrap_or_default(),
                    )
                })
            })
            .collect()
    }

    /// Replaces what was known of the files that `ran` with the present inputs.
    pub fn update(&mut self, ran: &[String], passed: Vec<PassedFile>, now: &Inputs, is_warm: bool) {
        let is_same = self.compared(now);
        for path in ran {
            self.records
                .entry(path.clone())
                .or_default()
                .retain(|record| !record.has_same_inputs(&is_same));
        }

        // The record of an old failure does not say that the file passes.
        let is_green = |file: &&PassedFile| {
            let mut inputs = file.own.iter();
            !inputs.any(|input| matches!(input, Input::OldFailure(_)))
        };
        let green = BTreeSet::from_iter(passed.iter().filter(is_green).map(|file| &*file.path));
        self.forget_failures(|path| green.contains(path) || !now.files.contains_key(path));

        let mut positions = self.present_positions(&is_same);
        for file in passed {
            let [own, shared] =
                [file.own, file.shared].map(|inputs| self.store(inputs, &mut positions, now));
            let records = self.records.entry(file.path).or_default();
            records.retain(|it| !it.is_warm);
            records.insert(
                0,
                TestRecord {
                    own,
                    shared,
                    duration_ms: file.duration_ms,
                    is_warm,
                    day: Some(now.today),
                },
            );
            let base = positions.get(&Input::Base(now.base));
            let is_of_base =
                |at: &usize| base.is_some_and(|base| records[*at].shared.contains(base));
            let of_base = Vec::from_iter((0..records.len()).filter(is_of_base));
            // the oldest of them stays: it may be that of the base itself
            if of_base.len() > RECORDS_OF_A_BASE_MAX {
                records.remove(of_base[of_base.len() - 2]);
            }
            records.truncate(RECORDS_MAX);
        }
        self.records.retain(|path, _| now.files.contains_key(path));
        self.distrusted.retain(|path| now.files.contains_key(path));
        self.drop_unused();
    }

    /// Returns those of `tests` that have never passed with their present text.
    ///
    /// A map without records of a fresh VM cannot tell new files from old ones, and returns none.
    pub(crate) fn new_or_edited(&self, tests: &BTreeSet<String>, now: &Inputs) -> BTreeSet<String> {
        let has_passed = |path: &String| {
            let text = Input::File(path.clone());
            let present = (text.clone(), now.hash(&text));
            let records = self.records.get(path).into_iter().flatten();
            let mut inputs = records
                .filter(|record| !record.is_warm)
                .flat_map(TestRecord::inputs);

            inputs.any(|position| self.inputs[position] == present)
        };

        if self.records.values().flatten().all(|record| record.is_warm) {
            return BTreeSet::new();
        }
        tests
            .iter()
            .filter(|path| !has_passed(path))
            .cloned()
            .collect()
    }

    /// Stops trusting the records of those `failed` files that should have passed according to them.
    ///
    /// Returns the files that were trusted until now.
    pub fn distrust_if_passing(&mut self, failed: &[String], now: &Inputs) -> Vec<String> {
        if failed.is_empty() {
            return Vec::new();
        }

        let is_same = self.compared(now);
        let says_passed = |record: &TestRecord| {
            let mut inputs = record.inputs().map(|position| &self.inputs[position].0);
            let has_old_failure = inputs.any(|input| matches!(input, Input::OldFailure(_)));

            !record.is_warm && !has_old_failure && record.is_valid(&is_same, now)
        };

        let mut contradicted = failed.to_vec();
        contradicted.retain(|path| {
            let mut records = self.records.get(path).into_iter().flatten();
            !self.distrusted.contains(path) && records.any(says_passed)
        });
        self.distrusted.extend(contradicted.iter().cloned());
        contradicted
    }

    /// The data files that test files have read themselves, at any time.
    pub fn read_files(&self) -> BTreeSet<&Input> {
        let own = self
            .records
            .values()
            .flatten()
            .flat_map(|record| &record.own);
        own.map(|at| &self.inputs[*at as usize].0)
            .filter(|input| matches!(input, Input::File(_)))
            .collect()
    }

    /// By test file, the tests that are known to fail now as in the base.
    pub fn old_failures(&self, now: &Inputs) -> BTreeMap<&str, Vec<String>> {
        self.noted(now, |input| {
            if let Input::OldFailure(label) = input {
                Some(label)
            } else {
                None
            }
        })
    }

    /// By test file, the names of the tests that are known to be skipped or excluded now.
    pub fn skipped_tests(&self, now: &Inputs) -> BTreeMap<&str, Vec<String>> {
        self.noted(now, |input| {
            if let Input::SkippedTest(name) = input {
                Some(name)
            } else {
                None
            }
        })
    }

    fn noted(
        &self,
        now: &Inputs,
        text_of: fn(&Input) -> Option<&String>,
    ) -> BTreeMap<&str, Vec<String>> {
        let is_same = self.compared(now);
        let mut found = BTreeMap::<_, Vec<_>>::new();
        for (path, records) in &self.records {
            let holding = records.iter().find(|record| record.is_valid(&is_same, now));
            for at in holding.into_iter().flat_map(TestRecord::inputs) {
                if let Some(label) = text_of(&self.inputs[at].0) {
                    found.entry(path.as_str()).or_default().push(label.clone());
                }
            }
        }
        found
    }

    /// The inputs of all records that still hold.
    pub fn used(&self, now: &Inputs) -> BTreeSet<&Input> {
        let is_same = self.compared(now);
        let mut is_used = vec![false; self.inputs.len()];
        for at in self
            .records
            .values()
            .flatten()
            .filter(|record| record.is_valid(&is_same, now))
            .flat_map(TestRecord::inputs)
        {
            is_used[at] = true;
        }
        self.inputs
            .iter()
            .zip(is_used)
            .filter(|it| it.1)
            .map(|it| &it.0.0)
            .collect()
    }

    /// Each recorded test file, with the time that it took if its last record has a wanted input.
    pub fn users(&self, is_wanted: impl Fn(&Input) -> bool) -> BTreeMap<&str, Option<u64>> {
        let wanted = Vec::from_iter(self.inputs.iter().map(|it| is_wanted(&it.0)));
        let newest = self
            .records
            .iter()
            .filter_map(|(path, records)| Some((path.as_str(), records.first()?)));
        newest
            .map(|(path, record)| {
                (
                    path,
                    record
                        .inputs()
                        .any(|it| wanted[it])
                        .then_some(record.duration_ms),
                )
            })
            .collect()
    }

    /// For scripts: each test file below `project`, then every `Module` and `Module.function` that it ran, with tabs.
    pub fn to_lines(&self, project: &str) -> String {
        self.records
            .iter()
            .filter_map(|(path, records)| {
                let ran = records
                    .first()?
                    .inputs()
                    .filter_map(|it| match &self.inputs[it].0 {
                        Input::Function(module, name, _) => Some(format!("\t{module}.{name}")),
                        Input::Module(module) => Some(format!("\t{module}")),
                        _ => None,
                    });
                Some(format!(
                    "{}{}\n",
                    std::path::Path::new(path)
                        .strip_prefix(project)
                        .ok()?
                        .display(),
                    String::from_iter(ran)
                ))
            })
            .collect()
    }

    fn compared(&self, now: &Inputs) -> Vec<bool> {
        self.inputs
            .iter()
            .map(|(input, hash)| now.hash(input) == *hash)
            .collect()
    }

    /// Returns the positions of the stored inputs that are the same now.
    fn present_positions(&self, is_same: &[bool]) -> HashMap<Input, u32> {
        let numbered = self.inputs.iter().zip(0..);

        numbered
            .filter(|(_entry, position)| is_same[*position as usize])
            .map(|((input, _hash), position)| (input.clone(), position))
            .collect()
    }

    /// Returns the positions of these inputs. Those that are not in `positions` yet are stored with their present hashes.
    fn store(
        &mut self,
        inputs: impl IntoIterator<Item = Input>,
        positions: &mut HashMap<Input, u32>,
        now: &Inputs,
    ) -> Vec<u32> {
        let position_of = |input| {
            *positions.entry(input).or_insert_with_key(|input| {
                self.inputs.push((input.clone(), now.hash(input)));
                self.inputs.len() as u32 - 1
            })
        };

        inputs.into_iter().map(position_of).collect()
    }

    fn drop_unused(&mut self) {
        let old = std::mem::take(&mut self.inputs);
        let mut moved = vec![None; old.len()];
        let failed = self.failed_runs.iter_mut().flat_map(|run| &mut run.failed);

        for at in self
            .records
            .values_mut()
            .flatten()
            .flat_map(|it| it.own.iter_mut().chain(&mut it.shared))
            .chain(failed.flat_map(|(_path, inputs)| inputs))
        {
            *at = *moved[*at as usize].get_or_insert_with(|| {
                self.inputs.push(old[*at as usize].clone());
                self.inputs.len() as u32 - 1
            });
        }
    }
}
