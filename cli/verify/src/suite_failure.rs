//! Failures of a run of `mix test` that belong to no test, such as a missed coverage threshold.

use serde::Deserialize;

/// What `mix test --warnings-as-errors` says after tests that passed. An alias may give that option.
pub(crate) const ABORTED: &str = "Test suite aborted after successful execution due to warnings";

/// One failure of the suite itself.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum SuiteFailure {
    CoverageThreshold {
        /// The coverage that Mix has printed, in hundredths of a percent.
        #[serde(skip)]
        hundredths: Option<u32>,
    },
    /// The test files have warnings, and `--warnings-as-errors` was given.
    Warnings {
        /// The first line of each warning. These come from the output, because Mix keeps them to itself.
        #[serde(skip)]
        lines: Vec<String>,
    },
    /// A callback of `ExUnit.after_suite/1` has failed.
    AfterSuite { detail: String },
    /// A hook of `System.at_exit/1` has failed.
    ExitHook { detail: String },
    /// Something has ended Mix after the tests had run, such as a coverage tool or a later step of an alias.
    Aborted { detail: String },
}

impl SuiteFailure {
    /// Returns the name under which the failure is listed among failed tests.
    pub(crate) fn label(&self) -> String {
        let (what, detail) = match self {
            Self::CoverageThreshold { .. } => {
                return "the suite misses its coverage threshold".to_owned();
            }
            Self::Warnings { .. } => {
                return "the test files have warnings, which count as errors".to_owned();
            }
            Self::AfterSuite { detail } => ("an after_suite callback fails", detail),
            Self::ExitHook { detail } => ("an at_exit hook fails", detail),
            Self::Aborted { detail } => ("mix test fails after its tests", detail),
        };
        format!("{what}: {:.200}", detail.lines().next().unwrap_or_default())
    }

    /// Returns true if the base's failure `old` shows that this failure is not new.
    fn is_explained_by(&self, old: &Self) -> bool {
        // Process ids and line numbers differ between two runs.
        let words = |text: &str| text.replace(|letter: char| letter.is_ascii_digit(), "");

        match (self, old) {
            (
                Self::CoverageThreshold {
                    hundredths: Some(now),
                },
                Self::CoverageThreshold {
                    hundredths: Some(before),
                },
            ) => now >= before,
            (Self::Warnings { lines }, Self::Warnings { lines: old }) => {
                without_partners(lines, old, |line, old| line == old).is_empty()
            }
            (Self::AfterSuite { detail }, Self::AfterSuite { detail: old })
            | (Self::ExitHook { detail }, Self::ExitHook { detail: old })
            | (Self::Aborted { detail }, Self::Aborted { detail: old }) => {
                words(detail) == words(old)
            }
            _ => false,
        }
    }
}

/// Returns the failures that the base's failures do not explain. Each of those explains only one.
pub(crate) fn new_since(failures: &[SuiteFailure], old: &[SuiteFailure]) -> Vec<SuiteFailure> {
    without_partners(failures, old, SuiteFailure::is_explained_by)
}

/// Completes the failures that the VM has reported with the coverage and the warnings in the run's output.
pub(crate) fn with_printed_details(
    mut failures: Vec<SuiteFailure>,
    output: &str,
) -> Vec<SuiteFailure> {
    // Mix prints one such line for each application that misses its threshold.
    let mut printed = output
        .lines()
        .filter_map(|line| line.trim().strip_prefix("Coverage:")?.strip_suffix('%'));
    for failure in &mut failures {
        if let SuiteFailure::CoverageThreshold { hundredths } = failure {
            *hundredths = printed
                .next()
                .and_then(|percent| percent.trim().replace('.', "").parse().ok());
        }
    }

    let count = failures.len();
    failures.retain(|failure| !matches!(failure, SuiteFailure::Warnings { .. }));
    let may_have_warnings = failures.len() < count;

    let lines = output
        .lines()
        .filter_map(|line| line.split_once("warning: "));
    let lines = Vec::from_iter(lines.map(|(_before, text)| text.to_owned()));
    if output.contains(ABORTED) || may_have_warnings && !lines.is_empty() {
        failures.push(SuiteFailure::Warnings { lines });
    }
    failures
}

fn without_partners<T: Clone>(
    items: &[T],
    partners: &[T],
    fits: impl Fn(&T, &T) -> bool,
) -> Vec<T> {
    let mut partners = Vec::from_iter(partners);
    let mut single = Vec::new();

    for item in items {
        match partners.iter().position(|partner| fits(item, partner)) {
            Some(position) => _ = partners.swap_remove(position),
            None => single.push(item.clone()),
        }
    }
    single
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_old_warning_does_not_explain_a_new_one() {
        let run =
            |warnings: &str| with_printed_details(Vec::new(), &format!("{warnings}{ABORTED}"));
        let (one, two) = (run("  warning: a\n"), run("warning: a\nwarning: b\n"));

        assert_eq!(new_since(&one, &two), []);
        assert_eq!(new_since(&two, &one), two);
    }

    #[test]
    fn coverage_that_has_dropped_or_is_not_known_is_a_new_failure() {
        let run = |output: &str| {
            with_printed_details(
                vec![SuiteFailure::CoverageThreshold { hundredths: None }],
                output,
            )
        };
        let (lower, higher) = (run("    Coverage:   9.50%"), run("    Coverage:   80.00%"));

        assert_eq!(new_since(&higher, &lower), []);
        assert_eq!(new_since(&lower, &higher), lower);
        assert_eq!(new_since(&run(""), &run("")), run(""));
    }

    #[test]
    fn one_application_that_missed_its_threshold_does_not_explain_two() {
        let two = [
            SuiteFailure::CoverageThreshold {
                hundredths: Some(5_000),
            },
            SuiteFailure::CoverageThreshold {
                hundredths: Some(5_000),
            },
        ];

        assert_eq!(new_since(&two, &two[..1]).len(), 1);
    }
}
