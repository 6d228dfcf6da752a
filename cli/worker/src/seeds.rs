//! Archives in the cluster's seed cache: parts under their hashes, and under each name the list of those.

use crate::archive;
use crate::link::{DOWNLOADS_AT_ONCE, WorkerLink, patiently};
use aiex_contract::ErrorCode;
use aiex_contract::background::SEED_PART_BYTES;
use aiex_executor::Error;
use aiex_proto::v1::{GetSeedRequest, PutSeedRequest};
use futures_util::stream::{self, StreamExt as _};
use std::fs::File;
use std::io::{Read as _, Write as _};
use std::path::{Path, PathBuf};

const SEED_MIB_MAX: u64 = 512;

impl WorkerLink {
    pub(crate) async fn put_seed(
        &self,
        names: &[String],
        top: &Path,
        paths: &[PathBuf],
    ) -> Result<(), Error> {
        let file =
            archive::pack(&[(top, paths)]).map_err(|error| Error::file("pack", top, error))?;
        self.put_archive(names, top, file).await
    }

    /// `top` is what was packed, for errors.
    pub(crate) async fn put_archive(
        &self,
        names: &[String],
        top: &Path,
        file: File,
    ) -> Result<(), Error> {
        let failed = |error| Error::file("pack", top, error);
        let bytes = file.metadata().map_err(failed)?.len();
        if bytes > SEED_MIB_MAX << 20 {
            return Err(Error::refused(
                ErrorCode::LimitReached,
                format!(
                    "the dependencies have {} MiB when compressed, over the limit of {SEED_MIB_MAX}",
                    bytes >> 20
                ),
                "remove unused dependencies: mix deps.clean --unused",
            ));
        }
        let mut hashes = Vec::new();
        for _ in 0..bytes.div_ceil(SEED_PART_BYTES as u64) {
            let mut part = Vec::new();
            (&file)
                .take(SEED_PART_BYTES as u64)
                .read_to_end(&mut part)
                .map_err(failed)?;
            let hash = blake3::hash(&part).to_string();
            self.put_part(&hash, part).await?;
            hashes.push(hash);
        }
        for name in names {
            self.put_part(name, hashes.join("\n").into_bytes()).await?;
        }
        Ok(())
    }

    /// Says whether the cluster has a seed that this session would otherwise upload.
    ///
    /// The session then counts as a sender of the seed, which therefore stays when an earlier sender is erased.
    pub(crate) async fn has_seed(&self, name: &str) -> Result<bool, Error> {
        Ok(self.get_part(name, true).await?.is_some() && self.get_seed(name, None).await?)
    }

    /// Unpacks a seed; without `into` it only looks. False when a part of it has been evicted.
    pub(crate) async fn get_seed(&self, name: &str, into: Option<&Path>) -> Result<bool, Error> {
        let Some(list) = self.get_part(name, false).await? else {
            return Ok(false);
        };
        let failed = |error| {
            Error::file(
                "unpack cached files in",
                into.unwrap_or(Path::new(".")),
                error,
            )
        };
        let mut file = tempfile::tempfile().map_err(failed)?;
        let list = String::from_utf8_lossy(&list);
        let mut parts = stream::iter(list.lines())
            .map(|hash| self.get_part(hash, into.is_none()))
            .buffered(DOWNLOADS_AT_ONCE);
        while let Some(part) = parts.next().await {
            let Some(part) = part? else {
                return Ok(false);
            };
            file.write_all(&part).map_err(failed)?;
        }
        into.map_or(Ok(()), |into| archive::unpack(file, into))
            .map_err(failed)
            .map(|()| true)
    }

    async fn put_part(&self, name: &str, data: Vec<u8>) -> Result<(), Error> {
        let request = PutSeedRequest {
            session_id: self.session_id.clone(),
            name: name.to_owned(),
            data: data.into(),
        };
        patiently(|| self.client.put_seed(request.clone()))
            .await
            .map(drop)
    }

    async fn get_part(&self, name: &str, without_data: bool) -> Result<Option<Vec<u8>>, Error> {
        let request = GetSeedRequest {
            session_id: self.session_id.clone(),
            name: name.to_owned(),
            without_data,
        };
        let part = patiently(|| self.client.get_seed(request.clone())).await?;
        Ok(part.exists.then(|| part.data.into()))
    }
}

pub(crate) fn seed_name(parts: &serde_json::Value) -> String {
    format!("seed-{}", blake3::hash(parts.to_string().as_bytes()))
}
