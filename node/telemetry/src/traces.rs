//! Traces: a provider that samples, redacts, queues, and drops rather than waits.

use crate::{Config, Error, Process, Redact, TraceProtocol};
use http::Uri;
use opentelemetry::trace::Status;
use opentelemetry::{Array, KeyValue, StringValue, Value};
use opentelemetry_otlp::tonic_types::transport::ClientTlsConfig;
use opentelemetry_otlp::{WithExportConfig as _, WithHttpConfig as _, WithTonicConfig as _};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::error::OTelSdkResult;
use opentelemetry_sdk::trace::{
    BatchConfigBuilder, BatchSpanProcessor, Sampler, SdkTracerProvider, SpanData, SpanExporter,
};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

const QUEUE_SPANS_MAX: usize = 4_096;
const BATCH_SPANS_MAX: usize = 512;
const EXPORT_PERIOD: Duration = Duration::from_millis(1_000);
const EXPORT_LIMIT: Duration = Duration::from_secs(10);
const HTTP_PORT: u16 = 4318;
const HTTP_PATH: &str = "/v1/traces";

/// Says what is wrong with the settings, without connecting.
pub(crate) fn check(config: &Config) -> Result<(), Error> {
    if !(0.0..=1.0).contains(&config.trace_ratio) {
        return Err(Error::Ratio {
            ratio: config.trace_ratio,
        });
    }
    config
        .trace_endpoint
        .as_deref()
        .map(parse)
        .transpose()
        .map(drop)
}

fn parse(endpoint: &str) -> Result<Uri, Error> {
    let uri = endpoint.parse::<Uri>().ok();
    uri.filter(|uri| matches!(uri.scheme_str(), Some("http" | "https")))
        .ok_or_else(|| Error::Endpoint {
            endpoint: endpoint.to_owned(),
            reason: "it is not an http:// or https:// URL".into(),
        })
}

/// Builds the provider; none without an endpoint.
pub(crate) fn provider(
    config: &Config,
    process: &Process,
) -> Result<Option<SdkTracerProvider>, Error> {
    check(config)?;
    let Some(endpoint) = &config.trace_endpoint else {
        return Ok(None);
    };
    let sampler = Sampler::TraceIdRatioBased(config.trace_ratio);
    let mut resource = Resource::builder_empty()
        .with_service_name("aiex-node")
        .with_attribute(KeyValue::new("service.version", process.version.clone()));
    if !process.node.is_empty() {
        resource =
            resource.with_attribute(KeyValue::new("service.instance.id", process.node.clone()));
    }
    let exporter = RedactingExporter {
        is_failing: false.into(),
        inner: otlp(endpoint, config.trace_protocol)?,
        redact: process.redact,
    };
    let builder = SdkTracerProvider::builder()
        .with_sampler(Sampler::ParentBased(Box::new(sampler)))
        .with_resource(resource.build())
        .with_span_processor(batched(exporter));
    Ok(Some(builder.build()))
}

/// Connects lazily: an absent collector is no error.
fn otlp(
    endpoint: &str,
    protocol: Option<TraceProtocol>,
) -> Result<opentelemetry_otlp::SpanExporter, Error> {
    let uri = parse(endpoint)?;
    let usual = if uri.path() != "/" || uri.port_u16() == Some(HTTP_PORT) {
        TraceProtocol::Http
    } else {
        TraceProtocol::Grpc
    };
    let unusable = |reason: String| Error::Endpoint {
        endpoint: endpoint.to_owned(),
        reason,
    };
    let builder = opentelemetry_otlp::SpanExporter::builder();
    let built = match protocol.unwrap_or(usual) {
        TraceProtocol::Grpc => {
            let mut builder = builder.with_tonic().with_endpoint(endpoint);
            if uri.scheme_str() == Some("https") {
                builder = builder.with_tls_config(ClientTlsConfig::new().with_native_roots());
            }
            builder.with_timeout(EXPORT_LIMIT).build()
        }
        TraceProtocol::Http => {
            let base = endpoint.trim_end_matches('/').trim_end_matches(HTTP_PATH);
            builder
                .with_http()
                .with_http_client(http_client().map_err(unusable)?)
                .with_endpoint(format!("{base}{HTTP_PATH}"))
                .with_timeout(EXPORT_LIMIT)
                .build()
        }
    };
    built.map_err(|error| unusable(error.to_string()))
}

/// Follows no redirect, unlike the exporter's own client: spans go to the configured address only.
fn http_client() -> Result<reqwest::blocking::Client, String> {
    let build = || {
        reqwest::blocking::Client::builder()
            .timeout(EXPORT_LIMIT)
            .redirect(reqwest::redirect::Policy::none())
            .build()
    };
    // A blocking client cannot be built on a thread of the runtime.
    let thread = std::thread::Builder::new().spawn(build);
    match thread.map_err(|error| error.to_string())?.join() {
        Ok(built) => built.map_err(|error| format!("could not create the HTTP client: {error}")),
        Err(_panic) => Err("could not create the HTTP client".to_owned()),
    }
}

/// Exports from a thread of its own; when its queue is full, new spans are dropped.
fn batched<E: SpanExporter + 'static>(exporter: E) -> BatchSpanProcessor {
    let config = BatchConfigBuilder::default()
        .with_max_queue_size(QUEUE_SPANS_MAX)
        .with_max_export_batch_size(BATCH_SPANS_MAX)
        .with_scheduled_delay(EXPORT_PERIOD)
        .build();
    BatchSpanProcessor::builder(exporter)
        .with_batch_config(config)
        .build()
}

/// Redacts every text of a span on the exporting thread, away from requests.
#[derive(Debug)]
struct RedactingExporter<E> {
    is_failing: AtomicBool,
    inner: E,
    redact: Redact,
}

impl<E: SpanExporter> SpanExporter for RedactingExporter<E> {
    async fn export(&self, mut batch: Vec<SpanData>) -> OTelSdkResult {
        for span in &mut batch {
            redact_span(span, self.redact);
        }
        let exported = self.inner.export(batch).await;
        match (
            &exported,
            self.is_failing.swap(exported.is_err(), Ordering::Relaxed),
        ) {
            (Err(error), false) => {
                tracing::warn!(%error, "traces cannot be exported, and are dropped until that works again");
            }
            (Ok(()), true) => tracing::info!("traces are exported again"),
            _ => {}
        }
        exported
    }

    fn shutdown_with_timeout(&self, limit: Duration) -> OTelSdkResult {
        self.inner.shutdown_with_timeout(limit)
    }

    fn force_flush(&self) -> OTelSdkResult {
        self.inner.force_flush()
    }

    fn set_resource(&mut self, resource: &Resource) {
        self.inner.set_resource(resource);
    }
}

fn redact_span(span: &mut SpanData, redact: Redact) {
    redact_attributes(&mut span.attributes, redact);
    for event in &mut span.events.events {
        let clean = redact(&event.name).into_owned();
        event.name = clean.into();
        redact_attributes(&mut event.attributes, redact);
    }
    if let Status::Error { description } = &mut span.status {
        *description = redact(description).into_owned().into();
    }
}

fn redact_attributes(attributes: &mut [KeyValue], redact: Redact) {
    for attribute in attributes {
        match &mut attribute.value {
            Value::String(text) => *text = StringValue::from(redact(text.as_str()).into_owned()),
            Value::Array(Array::String(texts)) => {
                for text in texts {
                    *text = StringValue::from(redact(text.as_str()).into_owned());
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use opentelemetry::trace::{Span as _, Tracer as _, TracerProvider as _};
    use std::borrow::Cow;
    use std::sync::{Arc, Mutex};

    #[derive(Debug, Clone, Default)]
    struct Capture(Arc<Mutex<Vec<SpanData>>>);

    impl SpanExporter for Capture {
        async fn export(&self, batch: Vec<SpanData>) -> OTelSdkResult {
            self.0.lock().unwrap().extend(batch);
            Ok(())
        }
    }

    #[test]
    fn what_is_exported_is_redacted() {
        let capture = Capture::default();
        let redact: Redact = |text| Cow::Owned(text.replace("hunter2", "[x]"));
        let exporter = RedactingExporter {
            is_failing: false.into(),
            inner: capture.clone(),
            redact,
        };
        let provider = SdkTracerProvider::builder()
            .with_span_processor(batched(exporter))
            .build();
        let mut span = provider.tracer("test").start("work");
        span.set_attribute(KeyValue::new("url", "x?p=hunter2"));
        span.set_attribute(KeyValue::new("n", 3));
        span.add_event("got hunter2", vec![KeyValue::new("p", "hunter2")]);
        span.set_status(Status::error("no hunter2"));
        drop(span);
        provider.shutdown().unwrap();
        let spans = capture.0.lock().unwrap();
        assert_eq!(spans.len(), 1);
        let shown = format!("{spans:?}");
        assert!(!shown.contains("hunter2"), "{shown}");
        assert_eq!(shown.matches("[x]").count(), 4, "{shown}");
    }

    #[test]
    fn wrong_settings_are_refused() {
        let redact: Redact = |text| Cow::Borrowed(text);
        let process = Process {
            node: "1".into(),
            version: "0".into(),
            redact,
        };
        for endpoint in ["", "127.0.0.1:4317", "grpc://collector:4317", "http://a b"] {
            let config = Config {
                trace_endpoint: Some(endpoint.into()),
                ..Config::default()
            };
            let refused = provider(&config, &process).unwrap_err();
            assert!(
                matches!(refused, Error::Endpoint { .. }),
                "{endpoint}: {refused}"
            );
        }
        for ratio in [-0.1, 1.1, f64::NAN] {
            let config = Config {
                trace_ratio: ratio,
                ..Config::default()
            };
            assert!(matches!(
                provider(&config, &process),
                Err(Error::Ratio { .. })
            ));
        }
    }

    #[test]
    fn a_redirect_of_the_collector_is_not_followed() {
        use std::io::{ErrorKind, Read as _, Write as _};
        let _ = rustls::crypto::ring::default_provider().install_default();
        let listen = || std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let (collector, elsewhere) = (listen(), listen());
        let config = Config {
            trace_endpoint: Some(format!("http://{}/otlp", collector.local_addr().unwrap())),
            trace_ratio: 1.0,
            ..Config::default()
        };
        let redirect = format!(
            "HTTP/1.1 307 Temporary Redirect\r\nlocation: http://{}/\r\ncontent-length: 0\r\n\r\n",
            elsewhere.local_addr().unwrap()
        );
        let answering = std::thread::spawn(move || {
            let (mut stream, _) = collector.accept().unwrap();
            stream.read_exact(&mut [0; 4]).unwrap();
            stream.write_all(redirect.as_bytes()).unwrap();
            // kept open: closing it with unread bytes would reset the connection
            stream
        });
        let process = Process {
            node: "1".into(),
            version: "0".into(),
            redact: |text| Cow::Borrowed(text),
        };
        let provider = provider(&config, &process).unwrap().unwrap();
        drop(provider.tracer("test").start("work"));
        let _refused = provider.force_flush();
        let _stream = answering.join().unwrap();
        elsewhere.set_nonblocking(true).unwrap();
        let followed = elsewhere.accept().map(drop).map_err(|error| error.kind());
        assert_eq!(followed, Err(ErrorKind::WouldBlock));
    }

    #[derive(Debug)]
    struct Flaky(AtomicBool);

    impl SpanExporter for Flaky {
        async fn export(&self, _: Vec<SpanData>) -> OTelSdkResult {
            let refused = opentelemetry_sdk::error::OTelSdkError::InternalFailure("refused".into());
            self.0.load(Ordering::Relaxed).then_some(()).ok_or(refused)
        }
    }

    #[tokio::test]
    async fn an_outage_is_logged_when_it_begins_and_ends() {
        let exporter = RedactingExporter {
            is_failing: false.into(),
            inner: Flaky(true.into()),
            redact: |text| Cow::Borrowed(text),
        };
        let lines = crate::install::tests::logged(&Config::default(), || {
            for works in [true, false, false, true, true] {
                exporter.inner.0.store(works, Ordering::Relaxed);
                let mut context = std::task::Context::from_waker(std::task::Waker::noop());
                assert!(
                    std::pin::pin!(exporter.export(Vec::new()))
                        .poll(&mut context)
                        .is_ready()
                );
            }
        });
        assert!(
            matches!(&lines[..], [began, ended] if began.contains("refused") && ended.contains("again")),
            "{lines:?}"
        );
    }
}
