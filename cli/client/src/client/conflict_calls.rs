//! The calls of the conflict radar.

use super::{Client, unary};
use crate::Error;
use aiex_proto::v1::conflicts_client::ConflictsClient;
use aiex_proto::v1::{ConflictReport, ReportFootprintRequest, ShowConflictsRequest};
use tonic::transport::Channel;

unary! {
    /// Replaces a working tree's footprint, and compares it with the others of the team.
    Idempotent ConflictsClient.report_footprint(ReportFootprintRequest) -> ConflictReport;
    /// Compares the footprint that was last reported for a session.
    Idempotent ConflictsClient.show_conflicts(ShowConflictsRequest) -> ConflictReport;
}
