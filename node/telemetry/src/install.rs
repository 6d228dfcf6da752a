//! Puts the parts together, once a process, and takes them down within a limit.

use crate::log_batch::LogBatch;
use crate::log_line::{LogLayer, Sink};
use crate::prometheus::{self, MetricsText};
use crate::tasks::{self, Upkeep};
use crate::{Config, Error, Process, traces};
use metrics_exporter_prometheus::PrometheusRecorder;
use opentelemetry::trace::TracerProvider as _;
use opentelemetry_sdk::trace::SdkTracerProvider;
use std::io::Write as _;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;
use tracing::level_filters::LevelFilter;
use tracing::{Dispatch, Level};
use tracing_subscriber::filter::{EnvFilter, FilterExt as _, filter_fn};
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::{Layer as _, Registry, reload};

/// The longest that [`Guard::shutdown`] takes.
pub const SHUTDOWN_LIMIT: Duration = Duration::from_secs(2);

/// Spans and events of the exporter's own stack must not feed the exporter.
const TRACE_SILENCED: &str = "h2=off,hyper=off,hyper_util=off,tonic=off,tower=off,reqwest=off,opentelemetry=off,opentelemetry_sdk=off,opentelemetry_otlp=off";
const LOG_QUIETED: &str = "h2=warn,hyper=warn,hyper_util=warn,tonic=warn,tower=warn,openraft=error,opentelemetry=error,rmcp=error";

/// Changes which lines are logged while the process runs.
#[derive(Clone)]
pub struct LogFilter(Arc<dyn Fn(EnvFilter) + Send + Sync>);

impl LogFilter {
    /// Takes directives as in [`Config::log_filter`].
    pub fn set(&self, directives: &str) -> Result<(), Error> {
        if let Some(reason) = mistyped_level(directives) {
            return Err(Error::Filter {
                setting: "log_filter",
                reason,
            });
        }
        filter("log_filter", LOG_QUIETED, directives).map(&*self.0)
    }

    fn of<S: 'static>(first: EnvFilter) -> (reload::Layer<EnvFilter, S>, Self) {
        let (layer, handle) = reload::Layer::new(first);
        // It fails only when nothing is logged any more.
        (layer, Self(Arc::new(move |next| _ = handle.reload(next))))
    }
}

/// Keeps telemetry running. Hold it until the end of the process.
pub struct Guard {
    log_filter: LogFilter,
    metrics: MetricsText,
    provider: Option<SdkTracerProvider>,
    upkeep: Upkeep,
}

impl Guard {
    /// Gives the handle that changes the log level.
    pub fn log_filter(&self) -> LogFilter {
        self.log_filter.clone()
    }

    /// Gives the renderer for `GET /metrics`.
    pub fn metrics(&self) -> MetricsText {
        self.metrics.clone()
    }

    /// Ends the upkeep and sends the last traces, within [`SHUTDOWN_LIMIT`]. Returns false when
    /// traces were left behind; nothing else is lost then.
    pub async fn shutdown(self) -> bool {
        self.upkeep.stop().await;
        match self.provider {
            Some(provider) => tasks::flush_traces(provider, SHUTDOWN_LIMIT).await,
            None => true,
        }
    }
}

/// Installs logs on stderr, the metrics recorder and traces for the whole process.
/// Call it once, from within the runtime.
pub fn install(config: &Config, process: &Process) -> Result<Guard, Error> {
    let sink: Sink = Box::new(|line| {
        // a closed stderr is no reason to stop working
        let _ = std::io::stderr().lock().write_all(line);
    });
    let built = build(config, process, sink)?;
    metrics::set_global_recorder(built.recorder).map_err(|_| Error::Installed)?;
    tracing::dispatcher::set_global_default(built.dispatch).map_err(|_| Error::Installed)?;
    Ok(built.guard)
}

pub(crate) struct Built {
    pub(crate) dispatch: Dispatch,
    pub(crate) recorder: PrometheusRecorder,
    pub(crate) guard: Guard,
}

pub(crate) fn build(config: &Config, process: &Process, sink: Sink) -> Result<Built, Error> {
    let runtime = Handle::try_current().map_err(|_| Error::NoRuntime)?;
    // Not refused: earlier releases start with it.
    let mistake = mistyped_level(&config.log_filter);
    let directives = mistake.as_ref().map_or(&*config.log_filter, |_| "info");
    let log_filter = filter("log_filter", LOG_QUIETED, directives)?;
    let trace_filter = filter("trace_filter", TRACE_SILENCED, &config.trace_filter)?;
    let (recorder, metrics) = prometheus::recorder(&process.node)?;
    let provider = traces::provider(config, process)?;

    // spans carry ids, so the log layer sees them even where its filter wants warnings only
    let spans = filter_fn(|meta| meta.is_span() && *meta.level() <= Level::INFO)
        .with_max_level_hint(LevelFilter::INFO);
    let lines = Arc::new(LogBatch::new(sink));
    let logs = LogLayer {
        format: config.log_format,
        redact: process.redact,
        now: jiff::Timestamp::now,
        lines: Arc::clone(&lines),
        unexported_ratio: provider.is_none().then_some(config.trace_ratio),
    };
    let subscriber = Registry::default();
    let (dispatch, log_filter) = match &provider {
        None => {
            let (lines, handle) = LogFilter::of(log_filter);
            (
                Dispatch::new(subscriber.with(logs.with_filter(lines.or(spans)))),
                handle,
            )
        }
        Some(provider) => {
            let traces = tracing_opentelemetry::layer()
                .with_tracer(provider.tracer("aiex"))
                .with_location(false)
                .with_threads(false);
            let subscriber = subscriber.with(traces.with_filter(trace_filter));
            let (lines, handle) = LogFilter::of(log_filter);
            (
                Dispatch::new(subscriber.with(logs.with_filter(lines.or(spans)))),
                handle,
            )
        }
    };

    if let Some(reason) = mistake {
        tracing::dispatcher::with_default(&dispatch, || {
            tracing::warn!(reason, "telemetry.log_filter is not a level; using info");
        });
    }
    let upkeep = Upkeep::start(&runtime, metrics.clone(), lines);
    let guard = Guard {
        log_filter,
        metrics,
        provider,
        upkeep,
    };
    Ok(Built {
        dispatch,
        recorder,
        guard,
    })
}

/// Such a word would be read as a module's name, which silences all others.
fn mistyped_level(directives: &str) -> Option<String> {
    let error = directives.parse::<LevelFilter>().err()?;
    let is_module =
        directives == "aiex" || LOG_QUIETED.split([',', '=']).any(|it| it == directives);
    (directives.chars().all(char::is_alphabetic) && !is_module).then(|| error.to_string())
}

/// The operator's directives come last, so they win over the defaults.
pub(crate) fn filter(
    setting: &'static str,
    defaults: &str,
    chosen: &str,
) -> Result<EnvFilter, Error> {
    let refuse = |reason: String| Error::Filter { setting, reason };
    if chosen.len() > 4_096 {
        return Err(refuse("it is above 4096 bytes".into()));
    }
    // a word that is no level would name a module, and silence all others
    let chosen = Vec::from_iter(chosen.split(',').map(|it| {
        if it.trim().eq_ignore_ascii_case("warning") {
            "warn"
        } else {
            it
        }
    }))
    .join(",");
    let is_unknown = |word: &&str| {
        word.chars().all(char::is_alphabetic)
            && word.parse::<tracing::level_filters::LevelFilter>().is_err()
            && *word != "aiex"
            && !LOG_QUIETED.contains(&format!("{word}="))
    };
    if let Some(word) = chosen.split(',').map(str::trim).find(is_unknown) {
        return Err(refuse(format!(
            "{word:?} is not one of error, warn, info, debug, trace and off; for a module write {word}=trace"
        )));
    }
    let directives = if chosen.trim().is_empty() {
        format!("info,{defaults}")
    } else {
        format!("{defaults},{chosen}")
    };
    EnvFilter::builder()
        .parse(directives)
        .map_err(|error| refuse(error.to_string()))
}

#[cfg(test)]
pub(crate) mod tests;
