//! Tests of when a record lets a file be left out.

use super::*;

const TEST: &str = "test/a_test.exs";

fn project(data: u64) -> Inputs {
    Inputs {
        files: [(TEST.to_owned(), 1), ("rates.csv".to_owned(), data)].into(),
        ..Inputs::default()
    }
}

fn pass(map: &mut TestMap, [data, afterwards]: [u64; 2], is_warm: bool) {
    let now = project(data);
    let result = |name: &str| {
        Some(if name == "parts" {
            format!(
                r#"{{"version":1,"body":{{"part":{{"stage":0,"is_compile":false,"file":"/shop/{TEST}"}}}}}}"#
            )
        } else {
            r#"{"version":1,"body":[{"file":"/shop/rates.csv"}]}"#.to_owned()
        })
    };
    let run = Recording::read(&now, "/shop".as_ref(), result).unwrap();
    let passed = PassedFile::new(TEST, &run, 5, [&now, &project(afterwards)]);
    map.update(&[TEST.to_owned()], Vec::from_iter(passed), &now, is_warm);
}

fn runs(map: &TestMap, data: u64, trusts_warm: bool) -> bool {
    !map.outdated(&[TEST.to_owned()].into(), &project(data), trusts_warm)
        .is_empty()
}

#[test]
fn records_of_other_branches_last_until_a_failure_contradicts_them() {
    let mut map = TestMap::default();
    pass(&mut map, [1, 1], false);
    pass(&mut map, [2, 2], false);
    (3..20).for_each(|it| pass(&mut map, [it, it], true));
    assert_eq!(
        [1, 2, 3, 19].map(|it| runs(&map, it, true)),
        [false, false, true, false]
    );
    assert!(runs(&map, 19, false));
    map.update(&[TEST.to_owned()], Vec::new(), &project(2), false);
    assert_eq!([1, 2].map(|it| runs(&map, it, true)), [false, true]);
}

#[test]
fn many_edits_keep_the_record_that_they_began_at() {
    let mut map = TestMap::default();
    (1..20).for_each(|data| pass(&mut map, [data, data], false));
    assert_eq!(
        [1, 2, 19].map(|data| runs(&map, data, false)),
        [false, true, false]
    );
}

#[test]
fn a_file_saved_during_the_run_leaves_no_record() {
    let mut map = TestMap::default();
    pass(&mut map, [1, 2], false);
    assert!(runs(&map, 1, true) && runs(&map, 2, true));
}

#[test]
fn a_damaged_map_is_empty() {
    let mut map = TestMap::default();
    pass(&mut map, [1, 1], false);
    let bytes = map.to_bytes();
    assert!(!runs(&TestMap::from_bytes(&bytes), 1, false));
    for at in 0..bytes.len() {
        let mut flipped = bytes.clone();
        flipped[at] ^= 1;
        assert!(
            runs(&TestMap::from_bytes(&flipped), 1, false)
                && runs(&TestMap::from_bytes(&bytes[..at]), 1, false)
        );
    }
}

#[test]
fn a_record_expires_after_a_week_and_is_not_valid_before_its_day() {
    let mut map = TestMap::default();
    pass(&mut map, [1, 1], false);
    map.records
        .values_mut()
        .flatten()
        .for_each(|record| record.day = Some(100));

    let runs_on = |today| {
        let now = Inputs {
            today,
            ..project(1)
        };
        !map.outdated(&[TEST.to_owned()].into(), &now, false)
            .is_empty()
    };
    assert_eq!([99, 100, 106, 107].map(runs_on), [true, false, false, true]);
}

#[test]
fn a_file_that_fails_in_spite_of_its_record_is_never_left_out_again() {
    let mut map = TestMap::default();
    pass(&mut map, [1, 1], false);
    let failed = [TEST.to_owned()];

    // A failure with other inputs contradicts nothing.
    assert!(map.distrust_if_passing(&failed, &project(2)).is_empty());
    assert!(!runs(&map, 1, false));

    assert_eq!(map.distrust_if_passing(&failed, &project(1)), failed);
    pass(&mut map, [1, 1], false);
    assert!(runs(&TestMap::from_bytes(&map.to_bytes()), 1, false));
}

#[test]
fn a_map_of_format_1_keeps_its_records_but_leaves_no_file_out() {
    // The fields of a record were its own inputs, its shared inputs, its duration and whether it was warm.
    let rates = Input::File("rates.csv".to_owned());
    let record = (vec![0_u32], Vec::<u32>::new(), 5_u64, false);
    let stored = (
        vec![(&rates, 1_u64)],
        BTreeMap::from([(TEST, vec![record])]),
    );

    let body = postcard::to_stdvec(&stored).unwrap();
    let checksum = blake3::hash(&body);
    let map =
        TestMap::from_bytes(&[b"aiex test map 1\n", &checksum.as_bytes()[..], &body].concat());

    assert_eq!(map.users(|input| *input == rates)[TEST], Some(5));
    assert!(runs(&map, 1, false));
}
