//! Templates on the wire.

use crate::grpc::caller::permit;
use crate::services::Services;
use aiex_coordinator::ClusterClock;
use aiex_governance::Refusal;
use aiex_governance::call_audit as audit;
use aiex_governance::templates::{TemplateShelf, Version, Versions, unknown};
use aiex_llm::Templates as BuiltIn;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{self, templates_server::Templates};
use aiex_security::{TemplateRead, TemplateWrite};
use serde_json::json;
use tonic::{Request, Response, Status};

/// Serves `aiex.v1.Templates`.
pub(crate) struct TemplateService {
    shelf: TemplateShelf,
    clock: ClusterClock,
}

impl TemplateService {
    pub(crate) fn new(services: &Services) -> Self {
        Self {
            clock: services.coordinator.clock().clone(),
            shelf: TemplateShelf::new(
                services.coordinator.clone(),
                services.agent.templates().clone(),
            ),
        }
    }
}

impl Templates for TemplateService {
    async fn set_template(
        &self,
        request: Request<v1::SetTemplateRequest>,
    ) -> Result<Response<v1::TemplateInfo>, Status> {
        let permit = permit(&request, TemplateWrite)?;
        let v1::SetTemplateRequest { name, source } = request.into_inner();
        audit::about(
            &name,
            json!({"sha256": source.as_ref().map(|it| aiex_audit::digest(it.as_bytes()))}),
        );
        let version = Version {
            source,
            set_by: permit.principal().user.clone(),
            set_unix_ms: self.clock.now_unix_ms(),
        };
        let number = self.shelf.set(&name, version.clone()).await?;
        tracing::info!(
            name,
            number,
            user = version.set_by,
            "a prompt template was set"
        );
        Ok(Response::new(shown(&name, number, Some(&version))))
    }

    async fn list_templates(
        &self,
        request: Request<v1::ListTemplatesRequest>,
    ) -> Result<Response<v1::ListTemplatesReply>, Status> {
        permit(&request, TemplateRead)?;
        let versions = self.shelf.versions().await?;
        let templates = BuiltIn::names().map(|name| v1::TemplateInfo {
            source: String::new(),
            ..newest(&versions, name)
        });
        Ok(Response::new(v1::ListTemplatesReply {
            templates: templates.collect(),
        }))
    }

    async fn get_template(
        &self,
        request: Request<v1::GetTemplateRequest>,
    ) -> Result<Response<v1::TemplateInfo>, Status> {
        permit(&request, TemplateRead)?;
        let v1::GetTemplateRequest { name, version } = request.into_inner();
        if BuiltIn::built_in_source(&name).is_none() {
            return Err(unknown(&name).into());
        }
        let versions = self.shelf.versions().await?;
        if version == 0 {
            return Ok(Response::new(newest(&versions, &name)));
        }
        let kept = versions.get(&name).and_then(|kept| kept.get(&version));
        let kept = kept.ok_or_else(|| {
            let message = format!("version {version} of template {name:?} is not kept");
            Refusal::new(
                ErrorCode::NotFound,
                message,
                "only the last five versions are kept",
            )
        })?;
        Ok(Response::new(shown(&name, version, Some(kept))))
    }
}

fn newest(versions: &Versions, name: &str) -> v1::TemplateInfo {
    let newest = versions.get(name).and_then(|kept| kept.last_key_value());
    match newest {
        Some((number, version)) => shown(name, *number, Some(version)),
        None => shown(name, 0, None),
    }
}

fn shown(name: &str, number: u32, version: Option<&Version>) -> v1::TemplateInfo {
    let own = version.and_then(|version| version.source.as_deref());
    let source = own.or_else(|| BuiltIn::built_in_source(name));
    v1::TemplateInfo {
        name: name.to_owned(),
        version: number,
        built_in: own.is_none(),
        set_by: version.map_or_else(String::new, |version| version.set_by.clone()),
        set_unix_ms: version.map_or(0, |version| version.set_unix_ms),
        source: source.unwrap_or_default().to_owned(),
    }
}
