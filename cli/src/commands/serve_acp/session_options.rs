//! The sessions that an editor has open, with the mode and the model that were chosen for each.

use super::AcpVersion;
use super::json_rpc::text;
use crate::args::{ChangeOptions, WayOfWork};
use crate::custom_commands::CustomCommands;
use crate::error::Error;
use aiex_proto::code::ErrorCode;
use serde_json::{Value, json};
use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

const MODES: [(&str, &str); 6] = [
    ("ask", "Ask before changes"),
    ("accept_edits", "Accept edits, ask before commands"),
    ("auto", "Auto: ask only beyond the sandbox"),
    ("plan", "Plan first"),
    ("yes", "Change without asking"),
    ("dry_run", "Change nothing"),
];

#[derive(Debug, Clone)]
pub(super) struct EditorSession {
    pub(super) root: PathBuf,
    pub(super) model: String,
    models: Vec<String>,
    mode: String,
    /// They end when the session is closed.
    pub(super) background: aiex_tools::BackgroundCommands,
    pub(super) links: aiex_executor::mcp_servers::ServerLinks,
    pub(super) commands: CustomCommands,
    /// Its idempotency key and the id of its message.
    pub(super) last_prompt: Option<(String, String)>,
}

#[derive(Debug, Clone, Default)]
pub(super) struct EditorSessions(Arc<Mutex<HashMap<String, EditorSession>>>);

impl EditorSessions {
    pub(super) fn insert(&self, id: String, session: EditorSession) {
        self.all().insert(id, session);
    }

    pub(super) fn remove(&self, id: &str) {
        self.all().remove(id);
    }

    /// Works on the session that the parameters name.
    pub(super) fn with<T>(
        &self,
        params: &Value,
        work: impl FnOnce(&mut EditorSession) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let id = text(params, "sessionId")?;
        let unknown = || {
            Error::refused(
                ErrorCode::NotFound,
                format!("session {id} is not open"),
                "resume it first",
            )
        };
        work(self.all().get_mut(id).ok_or_else(unknown)?)
    }

    fn all(&self) -> MutexGuard<'_, HashMap<String, EditorSession>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl EditorSession {
    pub(super) fn new(
        root: PathBuf,
        model: String,
        models: Vec<String>,
        commands: CustomCommands,
    ) -> Self {
        Self {
            root,
            model,
            models,
            mode: MODES[0].0.to_owned(),
            background: aiex_tools::BackgroundCommands::default(),
            links: Default::default(),
            commands,
            last_prompt: None,
        }
    }

    pub(super) fn change_options(&self) -> ChangeOptions {
        ChangeOptions {
            dry_run: self.mode == "dry_run" || self.mode == "plan",
            yes: self.mode == "yes",
            ..ChangeOptions::default()
        }
    }

    pub(super) fn way_of_work(&self) -> WayOfWork {
        WayOfWork {
            plan: self.mode == "plan",
            accept_edits: self.mode == "accept_edits",
            auto: self.mode == "auto",
            effort: None,
        }
    }

    pub(super) fn set(&mut self, option: &str, value: &str) -> Result<(), Error> {
        let chosen = match option {
            "mode" if MODES.iter().any(|(id, _)| *id == value) => &mut self.mode,
            "model" if self.models.iter().any(|model| model == value) => &mut self.model,
            _ => return Err(Error::usage(format!("there is no {option} {value}"), "")),
        };
        value.clone_into(chosen);
        Ok(())
    }

    /// The modes as editors know them that are older than options.
    pub(super) fn modes(&self) -> Value {
        json!({"currentModeId": self.mode, "availableModes": MODES.map(|(id, name)| json!({"id": id, "name": name}))})
    }

    pub(super) fn options(&self, version: AcpVersion) -> Value {
        let key = if version == AcpVersion::V1 {
            "id"
        } else {
            "configId"
        };
        let select = |id: &str, name: &str, current: &str, choices: &[(&str, &str)]| {
            let options: Value = choices
                .iter()
                .map(|(value, name)| json!({"value": value, "name": name}))
                .collect();
            json!({key: id, "name": name, "category": id, "type": "select", "currentValue": current, "options": options})
        };
        let models: Vec<_> = self
            .models
            .iter()
            .map(|model| (model.as_str(), model.as_str()))
            .collect();
        json!([
            select("mode", "Mode", &self.mode, &MODES),
            select("model", "Model", &self.model, &models)
        ])
    }
}
