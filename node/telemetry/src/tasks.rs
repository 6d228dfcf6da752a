//! The two jobs that run beside requests: the upkeep of metrics and logs, and the last flush of traces.

use crate::log_batch::LogBatch;
use crate::prometheus::MetricsText;
use opentelemetry_sdk::trace::SdkTracerProvider;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

const UPKEEP_PERIOD: Duration = Duration::from_secs(5);

/// Task "upkeep": owned by the guard, ends when this is stopped or dropped.
pub(crate) struct Upkeep {
    // dropping the sender ends the task too
    stop: Option<oneshot::Sender<()>>,
    task: JoinHandle<()>,
    lines: Arc<LogBatch>,
}

impl Upkeep {
    pub(crate) fn start(runtime: &Handle, metrics: MetricsText, lines: Arc<LogBatch>) -> Self {
        let (stop, mut stopped) = oneshot::channel::<()>();
        let waiting = Arc::clone(&lines);
        let task = runtime.spawn(async move {
            let mut writing = std::pin::pin!(waiting.write_in_time());
            let mut period = tokio::time::interval(UPKEEP_PERIOD);
            loop {
                tokio::select! {
                    _ = period.tick() => metrics.run_upkeep(),
                    () = &mut writing => {}
                    _ = &mut stopped => return,
                }
            }
        });
        Self {
            stop: Some(stop),
            task,
            lines,
        }
    }

    pub(crate) async fn stop(mut self) {
        self.stop.take();
        // an aborted or panicked upkeep has nothing left to end
        let _ = (&mut self.task).await;
    }
}

impl Drop for Upkeep {
    fn drop(&mut self) {
        self.lines.close();
    }
}

/// Task "last trace flush": blocking, because the exporter's shutdown blocks; ends by `limit`.
/// Returns false when spans were left behind.
pub(crate) async fn flush_traces(provider: SdkTracerProvider, limit: Duration) -> bool {
    let flush = tokio::task::spawn_blocking(move || provider.shutdown_with_timeout(limit));
    matches!(tokio::time::timeout(limit, flush).await, Ok(Ok(Ok(()))))
}
