//! Posts a turn's answer on its pull request, once.

use crate::api::{ForgeApi, items};
use crate::{Error, ForgeKind, ForgeRepository};
use serde_json::json;

/// Begins each comment of Aiex's own, also that of `packaging/ci/comment`.
pub(crate) const OWN_COMMENT: &str = "<!-- aiex: ";

impl ForgeRepository {
    /// Whether the answer with this key has been posted.
    pub async fn has_answer(&self, number: u64, key: &str) -> Result<bool, Error> {
        self.has_any_answer(number, &[key]).await
    }

    /// Says once that the turn with this key has stopped early, unless it was answered. Its answer may still follow.
    pub async fn post_stop_notice(
        &self,
        number: u64,
        key: &str,
        markdown: &str,
    ) -> Result<(), Error> {
        // readers must not learn the whole key before the answer has used it
        let notice_key = format!("{key:.8} stopped");
        if self.has_any_answer(number, &[key, &notice_key]).await? {
            return Ok(());
        }
        self.post_answer(number, &notice_key, markdown).await
    }

    async fn has_any_answer(&self, number: u64, keys: &[&str]) -> Result<bool, Error> {
        let (api, path) = (ForgeApi::new(self)?, self.comments_path(number));
        let comments = match self.kind {
            // it gives all at once, whatever page is asked for
            ForgeKind::Gitea => items(&api.get(&path).await?).to_vec(),
            ForgeKind::Github | ForgeKind::Gitlab => {
                api.pages(&format!("{path}?per_page=100")).await?
            }
        };
        let mut texts = comments.iter().filter_map(|it| it["body"].as_str());
        Ok(texts.any(|text| keys.iter().any(|key| text.starts_with(&mark(key)))))
    }

    pub async fn post_answer(&self, number: u64, key: &str, markdown: &str) -> Result<(), Error> {
        let body = json!({"body": format!("{}\n\n{markdown}", mark(key))});
        ForgeApi::new(self)?
            .post(&self.comments_path(number), &body)
            .await
            .map(drop)
    }

    /// What the token needs for both.
    pub const fn permission_to_answer(&self) -> &'static str {
        crate::feedback::Permission::Answers.name(self.kind)
    }

    fn comments_path(&self, number: u64) -> String {
        match self.kind {
            ForgeKind::Gitlab => format!("/merge_requests/{number}/notes"),
            ForgeKind::Github | ForgeKind::Gitea => format!("/issues/{number}/comments"),
        }
    }
}

fn mark(key: &str) -> String {
    format!("{OWN_COMMENT}answer {key} -->")
}
