//! A client of a Kubernetes KMS v2 plugin on a Unix socket. Called on blocking threads.

use aiex_proto::kms::key_management_service_client::KeyManagementServiceClient;
use aiex_proto::kms::{DecryptRequest, EncryptRequest, StatusRequest};
use aiex_security::KeyWrapper;
use hyper_util::rt::TokioIo;
use serde::{Deserialize, Serialize};
use std::collections::HashMap;
use std::path::PathBuf;
use std::time::Duration;
use tokio::net::UnixStream;
use tonic::transport::{Channel, Endpoint};
use tonic::{Response, Status};
use uuid::Uuid;

const ANSWER_WITHIN: Duration = Duration::from_secs(5);

/// The path of the plugin's socket.
#[derive(Debug)]
pub struct KmsPlugin(pub PathBuf);

/// All that the plugin wants back.
#[derive(Serialize, Deserialize)]
struct KmsEnvelope {
    key_id: String,
    ciphertext: Vec<u8>,
    annotations: HashMap<String, Vec<u8>>,
}

impl KmsPlugin {
    fn ask<T>(
        &self,
        call: impl AsyncFnOnce(KeyManagementServiceClient<Channel>) -> Result<Response<T>, Status>,
    ) -> Result<T, String> {
        let socket = self.0.clone();
        let connector = tower::service_fn(move |_| {
            let socket = socket.clone();
            async { UnixStream::connect(socket).await.map(TokioIo::new) }
        });
        // a runtime of its own: the node's may stop while this waits
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .map_err(|error| error.to_string())?;
        let answer = runtime.block_on(async {
            let channel =
                Endpoint::from_static("http://localhost").connect_with_connector_lazy(connector);
            let answer = tokio::time::timeout(
                ANSWER_WITHIN,
                call(KeyManagementServiceClient::new(channel)),
            )
            .await;
            answer.map_err(|_| Status::deadline_exceeded("the KMS plugin does not answer"))?
        });
        answer
            .map(Response::into_inner)
            .map_err(|status| format!("{}: {}", self.0.display(), status.message()))
    }
}

impl KeyWrapper for KmsPlugin {
    fn wrap_key(&self, key: &[u8]) -> Result<Vec<u8>, String> {
        let request = EncryptRequest {
            plaintext: key.to_vec(),
            uid: Uuid::new_v4().to_string(),
        };
        let reply = self.ask(async |mut client| client.encrypt(request).await)?;
        let envelope = KmsEnvelope {
            key_id: reply.key_id,
            ciphertext: reply.ciphertext,
            annotations: reply.annotations,
        };
        serde_json::to_vec(&envelope).map_err(|error| error.to_string())
    }

    fn unwrap_key(&self, wrapped: &[u8]) -> Result<Vec<u8>, String> {
        let KmsEnvelope {
            key_id,
            ciphertext,
            annotations,
        } = envelope(wrapped)?;
        let request = DecryptRequest {
            ciphertext,
            uid: Uuid::new_v4().to_string(),
            key_id,
            annotations,
        };
        Ok(self
            .ask(async |mut client| client.decrypt(request).await)?
            .plaintext)
    }

    fn is_current(&self, wrapped: &[u8]) -> Result<bool, String> {
        let status = self.ask(async |mut client| client.status(StatusRequest {}).await)?;
        match status.healthz.as_str() {
            "ok" => Ok(status.key_id == envelope(wrapped)?.key_id),
            unwell => Err(unwell.to_owned()),
        }
    }
}

fn envelope(wrapped: &[u8]) -> Result<KmsEnvelope, String> {
    serde_json::from_slice(wrapped).map_err(|_| "the wrapped master key is damaged".to_owned())
}
