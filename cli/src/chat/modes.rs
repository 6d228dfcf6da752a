//! How a turn works: the mode, the effort, and the question after a plan.

use super::slash_commands::SlashCommand;
use super::{Chat, ChatAction};
use crate::args::{Ask, Cli, Command, Global, TurnOptions, WayOfWork};
use aiex_executor::Mode;

/// Stands where the name of a tool would.
pub(super) const PLAN_QUESTION: &str = "plan";
const CARRY_OUT: &str = "Carry out the plan.";

impl Chat {
    pub(super) fn set_mode(&mut self, mode: Mode) {
        self.mode.set(mode);
        let does = match mode {
            Mode::Ask => "asks before each change",
            Mode::AcceptEdits => "edits files without asking; deletions and commands still ask",
            Mode::Auto => "edits files and runs sandboxed commands without asking",
            Mode::Plan => "answers with a plan and changes nothing",
        };
        let when = if self.is_planning && mode != Mode::Plan {
            "after this plan: "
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
            way: WayOfWork::of(self.mode.get(), self.effort.clone()),
            image,
            notes: self.early_notes.clone(),
            ..Ask::default()
        });
        SlashCommand::Verb(Box::new(Cli {
            global: Global::default(),
            command,
        }))
    }

    /// The one that the person has chosen meanwhile, or their default.
    fn mode_after_plan(&self) -> Mode {
        [self.mode.get(), self.settings.mode]
            .into_iter()
            .find(|mode| *mode != Mode::Plan)
            .unwrap_or_default()
    }

    /// Words in place of an answer go on with the planning.
    pub(super) fn plan_answered(&mut self, words: &str, instead: Option<&str>) {
        match (words, instead) {
            (_, Some(text)) => self.submit(text.to_owned(), false),
            ("yes" | "all" | "auto", _) => {
                self.mode.set(match words {
                    "all" => Mode::AcceptEdits,
                    "auto" => Mode::Auto,
                    _ => self.mode_after_plan(),
                });
                self.submit(CARRY_OUT.to_owned(), false);
            }
            ("edit", _) => {
                self.mode.set(self.mode_after_plan());
                self.prompt
                    .offer(&format!("Carry out this plan:\n\n{}", self.last_plan));
                self.actions.push(ChatAction::Edit);
            }
            _ => {}
        }
    }
}
