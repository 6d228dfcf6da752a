//! Markdown for a pull request, in which nobody's text becomes markup, a mention, a closing keyword or a command.

use crate::StepStatus;
use crate::Verdict;

/// Invisible, and ends a reference at every forge.
const JOINER: char = '\u{2060}';
const LISTED_MAX: usize = 30;
const DETAIL_CHARS_MAX: usize = 4_000;

/// GitLab finds issue references and quick actions also in code.
fn inert(text: &str) -> String {
    let (mut safe, mut last, mut is_at_start) = (String::new(), '\n', true);
    for it in text
        .chars()
        .filter(|it| !it.is_control() || matches!(it, '\n' | '\t'))
    {
        if matches!((last, it), ('#', '0'..='9') | ('<', '!') | (':', '/'))
            || is_at_start && it == '/'
        {
            safe.push(JOINER);
        }
        safe.push(it);
        (last, is_at_start) = (it, it == '\n' || is_at_start && it.is_whitespace());
    }
    safe
}

fn backticks(text: &str, least: usize) -> String {
    "`".repeat(
        text.split(|it| it != '`')
            .map(|it| it.len() + 1)
            .fold(least, usize::max),
    )
}

/// An inline code span.
pub fn code(text: &str) -> String {
    let text = inert(&format!("{text:.300}").replace('\n', " "));
    let (fence, space) = (
        backticks(&text, 1),
        if text.contains('`') || text.is_empty() {
            " "
        } else {
            ""
        },
    );
    format!("{fence}{space}{text}{space}{fence}")
}

/// One line of text. Code spans stay.
pub fn line(text: &str) -> String {
    let text = inert(text).replace('\n', " ");
    let has_spans = !text.contains("``") && text.matches('`').count().is_multiple_of(2);
    let (mut safe, mut is_code) = (String::new(), false);
    for it in text.trim().chars() {
        match it {
            '`' if has_spans => {
                is_code = !is_code;
                safe.push(it);
            }
            _ if is_code => safe.push(it),
            '@' => safe.extend([it, JOINER]),
            '.' if safe.ends_with("www") => safe.extend([JOINER, it]),
            '0'..='9'
                if safe.ends_with(['-', '!'])
                    && !safe.trim_end_matches('-').ends_with(char::is_numeric) =>
            {
                safe.extend([JOINER, it]);
            }
            // with a backslash, Gitea would read a formula
            '[' | ']' => safe += &format!("&#x{:x};", u32::from(it)),
            '\\' | '`' | '*' | '_' | '<' | '>' | '#' | '|' | '~' | '&' | '$' | '=' => {
                safe.extend(['\\', it]);
            }
            '-' if safe.ends_with('-') || text.trim() == "-" => safe.extend(['\\', it]),
            _ => safe.push(it),
        }
    }
    safe
}

/// A fenced block.
pub fn block(text: &str) -> String {
    let (text, fence) = (inert(text), backticks(&inert(text), 3));
    format!("{fence}text\n{}\n{fence}\n", text.trim_end())
}

/// A model's prose as a quotation, with its lists and its code.
pub fn quote(text: &str) -> String {
    let text = format!("\n{}", text.trim());
    let parts = text
        .split("\n```")
        .enumerate()
        .map(|(at, part)| match at % 2 {
            0 => String::from_iter(part.lines().map(|it| line(it) + "\n")),
            _ => block(part.split_once('\n').unwrap_or(("", part)).1),
        });
    String::from_iter(parts)
        .trim()
        .lines()
        .map(|it| ["> ", it, "\n"].concat())
        .collect()
}

/// The lines `Fixes #N` for what a request says that it closes in the same repository. They alone are not made inert.
pub fn closing_lines(request: &str) -> Vec<String> {
    let words = Vec::from_iter(request.split_whitespace());
    let numbers = words.windows(2).filter_map(|pair| {
        let verb = pair[0].trim_matches(['(', ':']).to_lowercase();
        let closes = [
            "close", "closes", "closed", "fix", "fixes", "fixed", "resolve", "resolves", "resolved",
        ]
        .contains(&&*verb);
        let number = pair[1]
            .strip_prefix('#')?
            .trim_end_matches(['.', ',', ';', ':', ')']);
        number.parse::<u32>().ok().filter(|_| closes)
    });
    numbers
        .take(LISTED_MAX)
        .map(|it| format!("Fixes #{it}"))
        .collect()
}

/// A heading with a list of code spans; nothing for no items.
pub fn list(heading: &str, items: &[String]) -> String {
    if items.is_empty() {
        return String::new();
    }
    let mut lines = Vec::from_iter(items.iter().take(LISTED_MAX).map(|it| code(it)));
    lines.extend(
        (items.len() > LISTED_MAX).then(|| format!("and {} more", items.len() - LISTED_MAX)),
    );
    format!("\n{heading}:\n- {}\n", lines.join("\n- "))
}

/// The steps, the failures, and the changed functions that no test ran.
pub fn verdict(verdict: &Verdict) -> String {
    let (mut steps, mut more) = (String::new(), String::new());
    for step in &verdict.steps {
        let status = match step.status {
            StepStatus::Passed if step.has_only_old_failures() => "**no new failures**",
            StepStatus::Passed if step.passed_with_warnings() => "**passed with warnings**",
            StepStatus::Passed => "passed",
            StepStatus::Failed => "**failed**",
            _ if step.obstacle.is_some() => "**not checked**",
            _ => "skipped",
        };
        let first = step
            .detail
            .lines()
            .next()
            .filter(|_| step.status != StepStatus::Failed);
        steps += &format!(
            "- {} {status}{}\n",
            code(&step.name),
            first
                .map(|it| format!(": {}", line(&format!("{it:.300}"))))
                .unwrap_or_default()
        );
    }
    for step in verdict.steps_causes_first() {
        if let Some(findings) = step.findings_within(DETAIL_CHARS_MAX) {
            let at = if step.name == crate::TEST_CHANGES_STEP {
                0
            } else {
                more.len()
            };
            more.insert_str(at, &format!("\n{}", block(&findings)));
        }
        if let Some(tests) = &step.tests {
            more += &list("Failing tests", &Vec::from_iter(tests.counted().cloned()));
            more += &list(
                "Tests that also fail without the changes",
                &tests.failing_before,
            );
            more += &list("Changed functions that no test ran", &tests.untested);
        }
    }
    steps + &more
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_stays_text() {
        let shown = |text: String| text.replace(JOINER, "·");
        assert_eq!(
            shown(line("Fixes #1, @ana: <b> ![a](http://x) `a_b`")),
            r"Fixes \#·1, @·ana: \<b\> !&#x5b;a&#x5d;(http:·//x) `a_b`"
        );
        assert_eq!(shown(code("a`\n<!--")), "`` a` <·!-- ``");
        assert_eq!(
            shown(block("```\r\n /merge")),
            "````text\n```\n ·/merge\n````\n"
        );
        assert_eq!(
            quote("a *b*\n```elixir\n*c*"),
            "> a \\*b\\*\n> ```text\n> *c*\n> ```\n"
        );
    }
}
