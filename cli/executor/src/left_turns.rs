//! Turns whose program was killed. A run holds a lock on a file named after its session, and removes it when it ends well.

use crate::Error;
use crate::project_state::{ProjectState, create_private_dir};
use std::fs::{self, File};
use std::path::PathBuf;

/// Files that are looked at; each is removed once its turn is dealt with.
const LEFT_MAX: usize = 100;

/// The mark of a turn that this process works on.
#[derive(Debug)]
pub(crate) struct TurnMark {
    path: PathBuf,
    lock: File,
}

impl TurnMark {
    pub(crate) fn hold(state: &ProjectState, session_id: &str) -> Result<Self, Error> {
        create_private_dir(&state.turns_dir())?;
        let path = state.turns_dir().join(session_id);
        let lock = File::create(&path).and_then(|file| file.lock_shared().map(|()| file));
        let lock = lock.map_err(|error| Error::file("write", &path, error))?;
        Ok(Self { path, lock })
    }

    /// The turn has ended, or was left on purpose.
    pub(crate) fn remove(&self) {
        // another process may still work on it
        if self.lock.try_lock().is_ok() {
            let _looked_up_later = fs::remove_file(&self.path);
        }
    }
}

/// The sessions in which a program of this working tree ended in the middle of a turn, the newest first.
pub fn left_turns(state: &ProjectState) -> Vec<String> {
    let entries = fs::read_dir(state.turns_dir())
        .into_iter()
        .flatten()
        .flatten();
    let left = entries
        .take(LEFT_MAX)
        .filter(|entry| File::open(entry.path()).is_ok_and(|file| file.try_lock().is_ok()));
    let mut sessions = Vec::from_iter(left.filter_map(|it| it.file_name().into_string().ok()));
    sessions.sort_by(|a, b| b.cmp(a));
    sessions
}

/// It is not named again.
pub fn forget_left_turn(state: &ProjectState, session_id: &str) {
    let _named_again = fs::remove_file(state.turns_dir().join(session_id));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_turn_whose_program_is_gone_is_left() {
        let dir = tempfile::tempdir().unwrap();
        let state = ProjectState::open(dir.path()).unwrap();
        let _runs = TurnMark::hold(&state, "runs").unwrap();
        TurnMark::hold(&state, "ended").unwrap().remove();
        let killed = TurnMark::hold(&state, "killed").unwrap();
        TurnMark::hold(&state, "killed").unwrap().remove();
        drop(killed);
        assert_eq!(left_turns(&state), ["killed"]);
        forget_left_turn(&state, "killed");
        assert_eq!(left_turns(&state), [""; 0]);
    }
}
