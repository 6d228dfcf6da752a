//! How the next turn works: the mode, the effort, and the question after a plan.

use super::slash_commands::SlashCommand;
use super::{Chat, ChatAction};
use crate::args::{Ask, Cli, Command, Global, TurnOptions, WayOfWork};

/// Stands where the name of a tool would.
pub(super) const PLAN_QUESTION: &str = "plan";
const CARRY_OUT: &str = "Carry out the plan.";

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum ChatMode {
    #[default]
    Ask,
    AcceptEdits,
    Plan,
}

impl ChatMode {
    pub(super) const ALL: [Self; 3] = [Self::Ask, Self::AcceptEdits, Self::Plan];

    pub(super) const fn of(way: &WayOfWork) -> Self {
        match (way.plan, way.accept_edits) {
            (true, _) => Self::Plan,
            (_, true) => Self::AcceptEdits,
            _ => Self::Ask,
        }
    }

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Ask => "ask",
            Self::AcceptEdits => "accept edits",
            Self::Plan => "plan",
        }
    }

    pub(super) const fn next(self) -> Self {
        match self {
            Self::Ask => Self::AcceptEdits,
            Self::AcceptEdits => Self::Plan,
            Self::Plan => Self::Ask,
        }
    }
}

impl Chat {
    pub(super) fn set_mode(&mut self, mode: ChatMode) {
        self.mode = mode;
        let does = match mode {
            ChatMode::Ask => "asks before each change",
            ChatMode::AcceptEdits => "edits files without asking; deletions and commands still ask",
            ChatMode::Plan => "answers with a plan and changes nothing",
        };
        let when = if self.conversation.is_running() {
            "from the next turn on: "
        } else {
            ""
        };
        self.remark = format!("{when}{does}");
    }

    /// A request as the verb `ask` takes it.
    pub(super) fn ask(&self, text: String, image: Vec<std::path::PathBuf>) -> SlashCommand {
        let command = Command::Ask(Ask {
            text: vec![text],
            turn: TurnOptions {
                model: self.model(),
            },
            way: WayOfWork {
                plan: self.mode == ChatMode::Plan,
                accept_edits: self.mode == ChatMode::AcceptEdits,
                effort: self.effort.clone(),
            },
            image,
            notes: self.early_notes.clone(),
            ..Ask::default()
        });
        SlashCommand::Verb(Box::new(Cli {
            global: Global::default(),
            command,
        }))
    }

    /// Words in place of an answer go on with the planning.
    pub(super) fn plan_answered(&mut self, words: &str, instead: Option<&str>) {
        match (words, instead) {
            (_, Some(text)) => self.submit(text.to_owned(), false),
            ("yes" | "all", _) => {
                self.mode = if words == "all" {
                    ChatMode::AcceptEdits
                } else {
                    ChatMode::Ask
                };
                self.submit(CARRY_OUT.to_owned(), false);
            }
            ("edit", _) => {
                self.mode = ChatMode::Ask;
                self.prompt
                    .offer(&format!("Carry out this plan:\n\n{}", self.last_plan));
                self.actions.push(ChatAction::Edit);
            }
            _ => {}
        }
    }
}
