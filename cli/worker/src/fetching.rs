//! Gets the files of a task that has no checkout.

use crate::forge_jobs::{OpenForge, StepError, refused, sign_in};
use crate::worker::WorkerRun;
use aiex_contract::background::WorkerNews;
use aiex_executor::{Error, PROJECT_FILE};
use aiex_forge::{ForgeFailure, Submodule, repository_url};

const PROJECT_FILE_BYTES_MAX: u64 = 64 << 10;
const SUBMODULES_MAX: usize = 100;

impl WorkerRun {
    pub(crate) async fn fetch(&mut self, forge: &OpenForge) -> Result<(), StepError> {
        self.link.doing("fetching the repository").await?;
        let reference = match self.work.request.terms.pull_request {
            Some(number) => format!(
                "refs/heads/{}",
                forge.repository.adopt(number).await?.branch
            ),
            None => forge.remote.commit.clone(),
        };
        let fetched = forge
            .repository
            .check_out(&forge.git, &reference, &self.trees.root)?;
        self.fetch_submodules(forge, fetched.submodules).await?;
        let path = self.trees.root.join(PROJECT_FILE);
        if let Ok(found) = path.symlink_metadata() {
            let text = (found.is_file() && found.len() <= PROJECT_FILE_BYTES_MAX)
                .then(|| std::fs::read_to_string(&path).ok())
                .flatten();
            self.work.request.project_file = text.ok_or_else(|| {
                Error::settings(
                    format!("{PROJECT_FILE} is not a small UTF-8 file"),
                    "fix the file, then run the task again",
                )
            })?;
        }
        let mut store = self.store()?;
        // Git tracks them, whatever .gitignore says
        let tracked = crate::archive::list(&self.trees.root, "".as_ref())
            .into_iter()
            .collect();
        let tree = store.tree_to_send(&tracked, &|path| self.is_unreadable(path))?;
        self.link.upload(&store, None, tree).await?;
        self.send_history(forge, &fetched.commit).await?;
        // the branch of a commit is looked for later
        let branch = if reference == fetched.commit {
            String::new()
        } else {
            fetched.branch
        };
        self.link
            .tell(WorkerNews::Fetched {
                tree: tree.into(),
                commit: fetched.commit,
                branch,
                project_file: self.work.request.project_file.clone(),
                workspace_id: self.sync().await?,
            })
            .await?;
        Ok(())
    }

    async fn fetch_submodules(
        &self,
        forge: &OpenForge,
        mut waiting: Vec<Submodule>,
    ) -> Result<(), StepError> {
        for _ in 0..=SUBMODULES_MAX {
            let Some(module) = waiting.pop() else {
                return Ok(());
            };
            let why_not = match self.fetch_submodule(forge, &module).await {
                Ok(inner) => {
                    waiting.extend(inner.into_iter().map(|it| Submodule {
                        path: format!("{}/{}", module.path, it.path),
                        ..it
                    }));
                    continue;
                }
                Err(StepError::Forge(error)) if error.kind == ForgeFailure::Refused => {
                    error.message
                }
                Err(StepError::Other(error)) => error.to_string(),
                Err(passing) => return Err(passing),
            };
            self.link
                .doing(&format!(
                    "the submodule {} was not fetched: {why_not}",
                    module.path
                ))
                .await?;
        }
        Err(refused(
            format!("the repository has more than {SUBMODULES_MAX} submodules"),
            "send the task from a checkout",
        ))
    }

    async fn fetch_submodule(
        &self,
        forge: &OpenForge,
        module: &Submodule,
    ) -> Result<Vec<Submodule>, StepError> {
        let into = self.trees.root.join(&module.path);
        let url = forge
            .access
            .scope
            .as_ref()
            .and_then(|it| repository_url(&module.url, it))
            .filter(|_| into.canonicalize().is_ok_and(|it| it == into));
        let url = url.ok_or_else(|| {
            refused(
                "it is not below the URL of this repository's [[workers.forge]]".to_owned(),
                "",
            )
        })?;
        self.link
            .tell(WorkerNews::Submodule { url: url.clone() })
            .await?;
        let git = tempfile::tempdir_in(&forge.git)
            .map_err(|error| Error::file("write in", &forge.git, error))?;
        Ok(sign_in(&forge.access, url)
            .await?
            .check_out(git.path(), &module.commit, &into)?
            .submodules)
    }
}
