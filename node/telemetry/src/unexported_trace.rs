//! Trace ids of a process that exports no traces. Logs and calls to other nodes still carry them, and no span of
//! OpenTelemetry is built for that.

use opentelemetry::trace::{SpanContext, TraceFlags, TraceState};
use opentelemetry_sdk::trace::{IdGenerator as _, RandomIdGenerator};
use tracing::Span;
use tracing_subscriber::Registry;
use tracing_subscriber::registry::{LookupSpan, SpanRef};

/// The ids of a span, among its extensions.
struct UnexportedTrace(SpanContext);

/// Gives a new span its ids. `ratio` of the traces that begin here are marked as sampled, for nodes that export.
pub(crate) fn begin<R: for<'a> LookupSpan<'a>>(span: &SpanRef<'_, R>, ratio: f64) {
    let ids = match span.parent().as_ref().and_then(of_span) {
        Some(parent) => child_of(&parent),
        None => {
            let random = RandomIdGenerator::default();
            let draw = u64::from_be_bytes(random.new_span_id().to_bytes());
            let flags = TraceFlags::default().with_sampled((draw as f64) < ratio * u64::MAX as f64);
            SpanContext::new(
                random.new_trace_id(),
                random.new_span_id(),
                flags,
                false,
                TraceState::NONE,
            )
        }
    };
    span.extensions_mut().replace(UnexportedTrace(ids));
}

pub(crate) fn of_span<R: for<'a> LookupSpan<'a>>(span: &SpanRef<'_, R>) -> Option<SpanContext> {
    Some(span.extensions().get::<UnexportedTrace>()?.0.clone())
}

/// `None` in a process that exports.
pub(crate) fn of(span: &Span) -> Option<SpanContext> {
    with_data(span, of_span)
}

/// Makes `span` a child of `parent`; false in a process that exports.
pub(crate) fn adopt(span: &Span, parent: &SpanContext) -> bool {
    let adopted = with_data(span, |span| {
        span.extensions_mut().get_mut::<UnexportedTrace>()?.0 = child_of(parent);
        Some(())
    });
    adopted.is_some()
}

fn child_of(parent: &SpanContext) -> SpanContext {
    let (id, state) = (
        RandomIdGenerator::default().new_span_id(),
        parent.trace_state().clone(),
    );
    SpanContext::new(parent.trace_id(), id, parent.trace_flags(), false, state)
}

fn with_data<T>(span: &Span, work: impl FnOnce(&SpanRef<'_, Registry>) -> Option<T>) -> Option<T> {
    span.with_subscriber(|(id, dispatch)| work(&dispatch.downcast_ref::<Registry>()?.span(id)?))?
}
