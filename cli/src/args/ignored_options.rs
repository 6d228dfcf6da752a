//! Options of every verb that do nothing for the one that was typed: told, so that nobody counts on them.

use super::workers::{PublishWhat, SendWhat, TakeWhat};
use super::{
    ArchiveWhat, AttachWhat, Cli, Command, CompactWhat, CompareWhat, CreateWhat, ExportWhat,
    ForkWhat, ListWhat, RemoveWhat, ResumeWhat, RevokeWhat, RewindWhat, ShareWhat, ShowWhat,
    UnarchiveWhat,
};

impl Cli {
    /// What was given and has no effect, in sentences.
    pub(crate) fn without_effect(&self) -> Vec<String> {
        let mut told = Vec::new();
        if self.global.endpoint.is_some() && !self.command.asks_a_cluster() {
            told.push("--endpoint has no effect: this command runs locally".to_owned());
        }
        let Some(session) = &self.global.session else {
            return told;
        };
        if !self.command.has_session() {
            told.push("--session has no effect: this command does not use a session".to_owned());
        }
        if let Some(id) = self.command.session_argument()
            && id != session
        {
            told.push(format!(
                "--session {session} has no effect: the argument {id} takes precedence"
            ));
        }
        told
    }
}

impl Command {
    fn asks_a_cluster(&self) -> bool {
        match self {
            Self::Analyze(_)
            | Self::Start(_)
            | Self::Stop(_)
            | Self::Complete(_)
            | Self::Version { check: false }
            | Self::Review(super::ReviewWhat::Tests(_))
            | Self::Verify(_)
            | Self::Prove(_)
            | Self::Export(ExportWhat::Checkpoint { .. })
            | Self::Remove(
                RemoveWhat::Tag { .. } | RemoveWhat::Server { .. } | RemoveWhat::Integration(_),
            )
            | Self::Revoke(RevokeWhat::Rule { .. } | RevokeWhat::Grant(_))
            | Self::Restore(super::RestoreWhat::Checkpoint { .. })
            | Self::Tag(_)
            | Self::Replay(_)
            | Self::Compare(CompareWhat::Checkpoint { .. })
            | Self::Man(_) => false,
            Self::Create(what) => !matches!(
                what,
                CreateWhat::Project(_)
                    | CreateWhat::Checkpoint(_)
                    | CreateWhat::Config(_)
                    | CreateWhat::Memory(_)
                    | CreateWhat::Rule(_)
                    | CreateWhat::Grant(_)
                    | CreateWhat::Server(_)
                    | CreateWhat::Integration(_)
            ),
            Self::List(what) => !matches!(
                what,
                ListWhat::Checkpoints
                    | ListWhat::Rules
                    | ListWhat::Grants
                    | ListWhat::Servers { .. }
            ),
            Self::Show(what) => !matches!(what, ShowWhat::Local | ShowWhat::Checkpoint { .. }),
            _ => true,
        }
    }

    /// True when it would change or report on the project's last session, for want of a named one.
    pub(crate) fn changes_default_session(&self) -> bool {
        let changes = matches!(
            self,
            Self::Share(_)
                | Self::Rename(_)
                | Self::Steer(_)
                | Self::Cancel(_)
                | Self::Request(_)
                | Self::Rewind(_)
                | Self::Archive(_)
                | Self::Unarchive(_)
                | Self::Compact(_)
                | Self::Send(_)
                | Self::Take(_)
                | Self::Publish(_)
        );
        let reads = match self {
            Self::Show(what) => matches!(what, ShowWhat::Cost { .. }),
            Self::Review(_) => self.has_session(),
            _ => false,
        };
        (changes || reads) && self.session_argument().is_none()
    }

    fn has_session(&self) -> bool {
        match self {
            Self::Chat(_)
            | Self::Ask(_)
            | Self::Explain(_)
            | Self::Refactor(_)
            | Self::Update(_)
            | Self::Undo(_)
            | Self::Compare(CompareWhat::Session { .. })
            | Self::Run(_)
            | Self::Rewind(_)
            | Self::Attach(_)
            | Self::Watch(_)
            | Self::Share(_)
            | Self::Steer(_)
            | Self::Cancel(_)
            | Self::Approve(_)
            | Self::Deny(_)
            | Self::Request(_)
            | Self::Rename(_)
            | Self::Resume(_)
            | Self::Fork(_)
            | Self::Archive(_)
            | Self::Unarchive(_)
            | Self::Compact(_)
            | Self::Send(_)
            | Self::Take(_)
            | Self::Publish(_)
            | Self::Serve(_) => true,
            Self::Create(what) => matches!(
                what,
                CreateWhat::Module(_)
                    | CreateWhat::Tests(_)
                    | CreateWhat::Note(_)
                    | CreateWhat::Hold { .. }
            ),
            Self::Export(what) => !matches!(what, ExportWhat::Audit { .. }),
            Self::List(what) => matches!(what, super::ListWhat::Audit(_)),
            Self::Show(what) => matches!(
                what,
                ShowWhat::Session(_)
                    | ShowWhat::Context(_)
                    | ShowWhat::Worker(_)
                    | ShowWhat::Conflicts(_)
                    | ShowWhat::Cost { .. }
            ),
            Self::Review(what) => {
                matches!(what, super::ReviewWhat::Changes(it) if it.is_of_session())
            }
            _ => false,
        }
    }

    /// The session that is named without an option.
    fn session_argument(&self) -> Option<&str> {
        let session = match self {
            Self::Attach(AttachWhat::Session(args)) => &args.session,
            Self::Share(ShareWhat::Session(args)) => &args.session,
            Self::Rewind(RewindWhat::Session(args)) => &args.session,
            Self::Compact(CompactWhat::Session(args)) => &args.session,
            Self::Unarchive(UnarchiveWhat::Session(session)) => session,
            Self::Resume(ResumeWhat::Session(args)) => &args.session,
            Self::Fork(ForkWhat::Session(args)) => &args.session,
            Self::Export(ExportWhat::Session(args)) => &args.session,
            Self::Archive(ArchiveWhat::Session(session)) => session,
            Self::Show(ShowWhat::Session(args)) => &args.session,
            Self::Send(SendWhat::Session(args)) => &args.session,
            Self::Take(TakeWhat::Session(args)) => &args.session,
            Self::Publish(PublishWhat::Session(args)) => &args.session,
            Self::Show(ShowWhat::Worker(args)) => &args.session,
            _ => return None,
        };
        session.id.as_deref()
    }
}

#[cfg(test)]
mod tests {
    use crate::args::parse;

    fn told(line: &str) -> Vec<String> {
        let words = line.split_whitespace().map(Into::into);
        parse(words).expect(line).without_effect()
    }

    #[test]
    fn what_changes_nothing_is_told() {
        for (line, expected) in [
            ("aiex list models --session s", "does not use a session"),
            ("aiex analyze code lib --endpoint h:1", "runs locally"),
            ("aiex start local --endpoint h:1", "runs locally"),
            ("aiex show session a --session b", "argument a takes"),
            ("aiex archive session a --session b", "argument a takes"),
        ] {
            let told = told(line);
            assert_eq!(told.len(), 1, "{line}: {told:?}");
            assert!(told[0].contains(expected), "{line}: {told:?}");
        }
        for line in [
            "aiex ask why --session s --endpoint h:1",
            "aiex show session a --session a",
            "aiex create note x --session s",
            "aiex undo --session s",
            "aiex doctor --endpoint h:1",
            "aiex list models",
        ] {
            assert!(told(line).is_empty(), "{line}: {:?}", told(line));
        }
    }
}
