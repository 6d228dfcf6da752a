//! What becomes of a line that was typed: a request, a command of the chat, a verb, or a place in the queue.

use super::file_browser::FileBrowser;
use super::slash_commands::{self, SlashCommand};
use super::{Chat, ChatAction, Purpose, TAIL_EVENTS};
use crate::args::{Cli, Command, ShowWhat};
use crate::error::Error;
use crate::images;

/// Questions that may wait for the running one.
const QUEUE_MAX: usize = 20;

impl Chat {
    /// Takes what was typed. While a turn runs, a question steers it or waits for its end.
    pub(super) fn submit(&mut self, mut text: String, steers: bool) {
        self.conversation.scroll_to_end();
        let images = images::named_in(&text, &self.project);
        // a dropped file begins with `/` too
        let begins_with_image = images
            .iter()
            .any(|it| text.replace("\\ ", " ").starts_with(&*it.to_string_lossy()));
        let read = match text.split_at_checked(1) {
            _ if text.is_empty() => return,
            Some(("/", "rewind"))
                if !self.settings.plain
                    && !self.is_busy()
                    && !self.conversation.turns.is_empty() =>
            {
                return self.escape(true);
            }
            Some(("/", line))
                if !begins_with_image && !slash_commands::is_prose(line, &self.prompt.commands) =>
            {
                match (
                    slash_commands::read(line),
                    self.prompt.commands.expand(line),
                ) {
                    (Ok(own), custom) if custom.is_none() || !slash_commands::gives_way(line) => {
                        Ok(own)
                    }
                    // the queue gets the command, as what it stands for is never read as typed
                    (_, Some(_)) if self.is_busy() => return self.enqueue(text),
                    (_, Some(prompt)) => {
                        text.clone_from(&prompt);
                        Ok(self.ask(prompt, images))
                    }
                    (read, None) => read,
                }
            }
            Some(("!", line)) => slash_commands::verb(&[
                "run",
                "command",
                "--outside",
                "--",
                "sh",
                "-c",
                line.trim(),
            ]),
            _ if steers
                && images.is_empty()
                && self.conversation.is_running()
                && !self.will_leave_session() =>
            {
                return self.run_words(
                    &["steer", "turn", "--", &text],
                    Purpose::Steer(text.clone()),
                );
            }
            _ => Ok(self.ask(text.clone(), images)),
        };
        if let Err(error) = read.and_then(|command| self.obey(command, text)) {
            self.conversation
                .failed(error.code(), &error.to_string(), error.hint());
        }
    }

    /// What is typed after a queued `/new` is meant for the next session.
    fn will_leave_session(&self) -> bool {
        let mut commands = self.queue.iter().filter_map(|it| it.strip_prefix('/'));
        commands.any(|it| matches!(slash_commands::read(it), Ok(SlashCommand::Open(_))))
    }

    fn obey(&mut self, command: SlashCommand, typed: String) -> Result<(), Error> {
        match command {
            SlashCommand::Verb(cli) => return self.verb(cli, typed),
            SlashCommand::Help => self
                .conversation
                .explained(&slash_commands::help(&self.prompt.commands)),
            SlashCommand::Model(name) if self.facts.lacks_model(&name) => {
                return Err(Error::usage(
                    format!("there is no model {name}"),
                    "/model lists the models",
                ));
            }
            SlashCommand::Model(name) => {
                self.remark = format!("using {name} from now on");
                self.model = Some(name);
            }
            SlashCommand::Mode(mode) => self.set_mode(mode),
            SlashCommand::Effort(effort) => {
                self.remark = format!(
                    "effort from the next turn on: {}",
                    effort.as_deref().unwrap_or("provider default")
                );
                self.effort = effort;
            }
            SlashCommand::Files | SlashCommand::Sessions if self.settings.plain => {
                return Err(Error::usage(
                    "this command needs the full-screen chat",
                    "use /list sessions, or !ls",
                ));
            }
            SlashCommand::Files => self.browse_files(),
            SlashCommand::Sessions => {
                self.run_words(&["list", "sessions", "--limit", "200"], Purpose::Sessions);
            }
            SlashCommand::Background { stop } => self.actions.push(ChatAction::Background { stop }),
            SlashCommand::Quit => self.actions.push(ChatAction::Leave),
            SlashCommand::History => self.switch_to(self.session.clone(), u64::MAX),
            // what is queued was meant for this session
            SlashCommand::Open(_)
                if self.request(Purpose::is_exclusive).is_some()
                    || (self.is_busy() && !self.queue.is_empty()) =>
            {
                self.remark = format!("{typed} is queued until this turn ends");
                self.enqueue(typed);
            }
            SlashCommand::Open(session) => {
                self.actions.push(ChatAction::EndBackground);
                self.switch_to(session, TAIL_EVENTS);
            }
        }
        Ok(())
    }

    pub(super) fn browse_files(&mut self) {
        self.browser = Some(FileBrowser::default());
        self.actions.push(ChatAction::ListFiles);
    }

    fn verb(&mut self, mut cli: Box<Cli>, typed: String) -> Result<(), Error> {
        let purpose = match &cli.command {
            command if slash_commands::runs_a_turn(command) => Purpose::Turn,
            Command::Rewind(_) => Purpose::Rewind,
            Command::Run(_) | Command::Restore(_) | Command::Take(_) => Purpose::Command,
            Command::Review(_) => Purpose::Review,
            Command::Share(_) | Command::Steer(_) | Command::Request(_) => Purpose::Quiet,
            _ => Purpose::Verb,
        };
        let waits = match cli.command {
            Command::Resume(_) => self.request(Purpose::is_exclusive).is_some(),
            _ => purpose.is_exclusive() && self.is_busy(),
        };
        if waits {
            self.enqueue(typed);
            return Ok(());
        }
        // a shell would take the project's last session, which is not on this screen
        if self.session.is_none()
            && cli.global.session.is_none()
            && cli.command.changes_default_session()
        {
            return Err(Error::usage(
                "this chat has no session yet",
                "ask a question, or open a session: /resume",
            ));
        }
        if let Some(model @ None) = slash_commands::model_of(&mut cli.command) {
            *model = self.model();
        }
        if let Command::Show(ShowWhat::Context(context)) = &mut cli.command {
            context.is_of_new_chat = self.session.is_none();
        }
        if self.session.is_none() && matches!(cli.command, Command::Run(_)) {
            self.early_command = Some(typed.trim_start_matches('!').to_owned());
        }
        self.conversation.typed(&typed, purpose == Purpose::Turn);
        if let Command::Ask(ask) = &cli.command {
            self.is_planning = ask.way.plan;
            self.mode.set(ask.way.mode().unwrap_or(self.mode.get()));
            self.conversation.attached(ask.image.len());
        }
        self.run(cli, purpose);
        Ok(())
    }

    pub(super) fn enqueue(&mut self, text: String) {
        if self.queue.len() < QUEUE_MAX {
            return self.queue.push_back(text);
        }
        self.prompt.offer(&text);
        self.remark = format!("{QUEUE_MAX} questions are already queued");
    }
}
