//! The chat line by line, for screen readers, simple terminals and pipes: nothing is coloured, moved or written twice.

use super::blocks::LayoutOptions;
use super::runner::Runner;
use super::{Chat, Purpose};
use crate::error::Error;
use std::io::BufRead as _;
use std::sync::mpsc::{RecvTimeoutError, sync_channel};
use std::time::Duration;

const PAUSE: Duration = Duration::from_millis(20);
const UNBROKEN: LayoutOptions = LayoutOptions {
    width: 1 << 24,
    details: true,
    side_by_side: false,
};

pub(super) fn run(chat: &mut Chat, runner: &mut Runner<'_>) -> Result<(), Error> {
    let invocation = runner.invocation;
    invocation
        .output
        .note("Ask, or tell what to do. /help lists the commands, Ctrl-D quits.");
    let (tell, typed) = sync_channel(0);
    std::thread::spawn(move || {
        std::io::stdin()
            .lock()
            .split(b'\n')
            .map_while(Result::ok)
            .try_for_each(|line| tell.send(line))
    });
    let mut asked = None;
    while !runner.is_stopped() && runner.act(chat).is_empty() {
        let heard = runner.listen(chat);
        chat.arm_approval(Duration::ZERO);
        let mut lines = chat.conversation.news(UNBROKEN);
        let dialog = chat
            .shown_approval()
            .map(|place| &mut chat.approvals[place]);
        let question =
            dialog.map(|dialog| (dialog.call_id.clone(), dialog.lines(UNBROKEN, usize::MAX)));
        if question != asked {
            asked = question;
            lines.extend(asked.iter().flat_map(|(_, lines)| lines.clone()));
        }
        let text: String = lines.iter().map(|line| format!("{line}\n")).collect();
        invocation
            .output
            .result(&(text + &crate::output::printable(&std::mem::take(&mut chat.remark))))?;
        // the lines of a pipe are all there at once: each waits until it is wanted
        let works = chat.is_busy() || chat.request(|it| *it != Purpose::Follow).is_some();
        if heard || (works && asked.is_none() && !invocation.environment.stdin_is_terminal) {
            std::thread::park_timeout(if heard { Duration::ZERO } else { PAUSE });
            continue;
        }
        match typed.recv_timeout(PAUSE) {
            Ok(line) => take(
                chat,
                String::from_utf8_lossy(&line)
                    .trim_start_matches('\u{feff}')
                    .trim(),
            ),
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => break,
        }
    }
    Ok(())
}

fn take(chat: &mut Chat, line: &str) {
    if !chat.answer(line) {
        chat.submit(line.to_owned(), true);
    }
}
