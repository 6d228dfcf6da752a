//! Sessions that an import or a fork is still writing. The registry has them, so the mark outlives the node that writes.

use super::SessionStore;
use crate::error::Error;
use aiex_session::SessionId;

const NAMESPACE: &str = "unfinished-sessions";

impl SessionStore {
    pub(super) async fn mark_unfinished(
        &self,
        session: SessionId,
        since_unix_ms: Option<i64>,
    ) -> Result<(), Error> {
        let (key, request) = (session.to_string(), uuid::Uuid::now_v7().to_string());
        match since_unix_ms {
            Some(since) => {
                self.handle
                    .registry_put(
                        NAMESPACE,
                        key.as_bytes(),
                        None,
                        &since.to_be_bytes(),
                        &request,
                    )
                    .await?
            }
            None => {
                self.handle
                    .registry_delete(NAMESPACE, key.as_bytes(), None, &request)
                    .await?
            }
        };
        Ok(())
    }

    /// Usually there is none, and no other node is asked.
    pub(super) async fn marked_unfinished(&self) -> Result<Vec<(SessionId, i64)>, Error> {
        if self.handle.registry_list_local(NAMESPACE).await?.is_empty() {
            return Ok(Vec::new());
        }
        let marks = self.handle.registry_list(NAMESPACE).await?;
        Ok(marks
            .iter()
            .filter_map(|it| {
                Some((
                    str::from_utf8(&it.key).ok()?.parse().ok()?,
                    i64::from_be_bytes(*it.value.first_chunk()?),
                ))
            })
            .collect())
    }
}
