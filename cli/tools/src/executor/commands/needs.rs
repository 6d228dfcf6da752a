//! Plans what a call needs beyond the sandbox, and gives a job exactly what its approved plan names.

use std::{collections::BTreeSet, path::Path};

use aiex_contract::{ExtraAccess, Need};
use aiex_project::ProjectError;
use aiex_sandbox::{Access, Job, Mount};
use aiex_tool_calls::RunCommand;
use aiex_verify::obstacles::HostMachine;

use super::{super::Executor, outside_notes::OutsideNotes};
use crate::{
    Attendance, Grant,
    access_log::AccessLog,
    egress::is_listed,
    error::{Error, Result},
    git_setup::from_home,
    git_words::has,
};

/// They are of no use without the person's login or daemon.
const PERSONAL_PROGRAMS: &str = "gh glab tea docker docker-compose podman";
const NEVER_LENT: [&str; 4] = ["/proc", "/sys", "/dev", "/run"];

impl Executor {
    /// What the command asks for, and what its words suggest. It still runs if only the latter cannot be had.
    pub(in crate::executor) fn plan_needs(&self, wanted: &RunCommand) -> Result<ExtraAccess> {
        let mut access = ExtraAccess::default();
        if self.runs_read_only(wanted) {
            return Ok(access);
        }
        let (parts, git) = (wanted.parts(), self.git().git_need(wanted));
        let asked = wanted.needs.iter().map(|need| match need {
            Need::Git => Ok(git.clone().unwrap_or(Need::Outside)),
            Need::Folder(path) => self.folder_need(path),
            other => Ok(other.clone()),
        });
        let mut needs = self.as_enforceable(asked.collect::<Result<_>>()?);
        needs.iter().try_for_each(|it| self.check_need(it))?;
        if wanted.background {
            check_background_needs(&needs)?;
        } else if !needs.contains(&Need::Outside) && self.config.policy.worker.is_none() {
            let is_personal = parts.iter().any(|it| has(PERSONAL_PROGRAMS, &it[0]));
            let inferred = git
                .into_iter()
                .chain(is_personal.then_some(Need::Outside))
                .chain(self.download_needs(&parts));
            for need in self.as_enforceable(inferred.collect()) {
                match self.check_need(&need) {
                    Ok(()) => drop(needs.insert(need)),
                    // nobody is asked about what is sure to fail
                    Err(error)
                        if wanted.argv[0] == "git"
                            && self.config.policy.attendance == Attendance::Asked
                            && !self.has_network() =>
                    {
                        return Err(error);
                    }
                    Err(error) => access.notes.push(error.to_string()),
                }
            }
        }
        access.needs = Vec::from_iter(needs);
        if access.is_outside() {
            access.needs = vec![Need::Outside];
            OutsideNotes::new(self, &mut access).of_command(wanted);
        } else if access.needs.contains(&Need::Git) && self.may_show_private_history(wanted) {
            access
                .notes
                .push("With Git, it can read the files of your deny list.".to_owned());
        }
        Ok(access)
    }

    /// Without what a command has anyway. What this sandbox cannot give becomes [`Need::Outside`].
    fn as_enforceable(&self, needs: Vec<Need>) -> BTreeSet<Need> {
        let fitted = needs.into_iter().filter_map(|need| match &need {
            Need::Host(_) | Need::Hex | Need::Service(_) | Need::Folder(_)
                if self.has_network() =>
            {
                None
            }
            Need::Service(port) if self.granted_ports().contains(port) => None,
            Need::Host(_) | Need::Hex if !self.sandbox().tier().has_proxy() => Some(Need::Outside),
            Need::Host(host) if is_listed(host, &self.rules.restrictions.hosts) => None,
            _ => Some(need),
        });
        fitted.collect()
    }

    /// Says why a need cannot be had, even with a yes.
    pub(super) fn check_need(&self, need: &Need) -> Result<()> {
        self.check_policy_on(need)?;
        let explanation = match Grant::of_need(need) {
            _ if self.config.policy.worker.is_some() => "not available on a worker".to_owned(),
            _ if self.config.policy.attendance != Attendance::Nobody => return Ok(()),
            Some(grant) if self.grants().granted.contains(&grant) => return Ok(()),
            Some(grant) => format!(
                "not granted, and nobody can be asked; the user can run: aiex create grant {grant}"
            ),
            None => "given only by the user at their terminal, and nobody can be asked".to_owned(),
        };
        Err(Error::NeedRefused {
            need: need.clone(),
            explanation,
        })
    }

    pub(in crate::executor) fn check_policy_on(&self, need: &Need) -> Result<()> {
        let restrictions = &self.rules.restrictions;
        let explanation = match restrictions
            .ungranted
            .iter()
            .find(|it| it.covers(&need.to_string()))
        {
            Some(rule) => rule.explanation.clone(),
            None if restrictions.covers_needs => return Ok(()),
            None => "available only in a session on a node of 0.4.0 or later".to_owned(),
        };
        Err(Error::NeedRefused {
            need: need.clone(),
            explanation,
        })
    }

    fn folder_need(&self, given: &str) -> Result<Need> {
        let (root, path) = (&self.config.project_root, given.to_owned());
        let real = root
            .join(from_home(given, &self.config.variables))
            .canonicalize()
            .map_err(|_| ProjectError::Missing { path: path.clone() })?;
        if self.overlaps_own(&real) || NEVER_LENT.iter().any(|it| real.starts_with(it)) {
            let explanation = "not possible: it overlaps the project, Aiex's own files or a system directory; name a narrower one".to_owned();
            return Err(Error::NeedRefused {
                need: Need::Folder(path),
                explanation,
            });
        }
        Need::try_from(format!("folder {}", real.display()))
            .map_err(|reason| RunCommand::unusable(reason).into())
    }

    /// True when a real path holds the project or one of our directories, or lies in one.
    pub(super) fn overlaps_own(&self, real: &Path) -> bool {
        let own = self
            .config
            .policy
            .hidden
            .iter()
            .chain([&self.config.project_root]);
        own.flat_map(|it| it.canonicalize())
            .any(|it| it.starts_with(real) || real.starts_with(it))
    }

    /// Returns the access of the approved plan. A call without a plan gets nothing.
    pub(in crate::executor) fn approved(&self) -> ExtraAccess {
        let Some(prepared) = &self.prepared else {
            return ExtraAccess::default();
        };

        // The notes on what undo cannot restore were for the user's question, and are no part of the access.
        let mut access = prepared.effect.access().cloned().unwrap_or_default();
        access.notes.retain(|note| {
            !prepared.reasons_to_ask.contains(note) && note != super::DATABASE_AT_STAKE
        });
        access
    }

    /// The same for the audit log. The policy may have changed since the plan was made.
    pub(super) fn claim_needs(&self, trail: &mut AccessLog) -> Result<ExtraAccess> {
        let access = self.approved();
        for need in &access.needs {
            self.check_policy_on(need)
                .inspect_err(|error| trail.refused("grant", &need.to_string(), error))?;
            trail.allowed("grant", &need.to_string(), 0);
        }
        Ok(access)
    }

    pub(super) fn lend_needs(&self, job: &mut Job) {
        for need in self.approved().needs {
            match need {
                Need::Service(port) => job.services.push(port),
                Need::Folder(path) => job.mounts.insert(0, Mount::same(path, Access::Read)),
                Need::Git | Need::Hex | Need::Host(_) | Need::Outside => {}
            }
        }
    }

    /// Those of the policy and of the approved plan.
    pub(super) fn hosts(&self) -> Vec<String> {
        let approved = self
            .approved()
            .needs
            .into_iter()
            .filter_map(|need| match need {
                Need::Host(host) => Some(host),
                _ => None,
            });
        approved
            .chain(self.rules.restrictions.hosts.clone())
            .collect()
    }
}

fn check_background_needs(needs: &BTreeSet<Need>) -> Result<()> {
    let other = needs
        .iter()
        .find(|it| !matches!(it, Need::Service(_) | Need::Folder(_)));
    other.map_or(Ok(()), |need| {
        Err(Error::NeedRefused {
            need: need.clone(),
            explanation: "not available in the background".to_owned(),
        })
    })
}
