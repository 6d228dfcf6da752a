//! The calls about audit, policy, sign-on and the master key.

use super::{Client, unary};
use crate::Error;
use aiex_proto::v1::audit_client::AuditClient;
use aiex_proto::v1::keys_client::KeysClient;
use aiex_proto::v1::policies_client::PoliciesClient;
use aiex_proto::v1::sign_on_client::SignOnClient;
use aiex_proto::v1::*;
use tonic::transport::Channel;

unary! {
    /// Searches the audit log.
    Idempotent AuditClient.list_audit(ListAuditRequest) -> ListAuditReply;
    /// Has checkpoints of all audit logs signed.
    Idempotent AuditClient.show_audit(ShowAuditRequest) -> ShowAuditReply;
    /// Reads records of one log.
    Idempotent AuditClient.read_audit(ReadAuditRequest) -> ReadAuditReply;
    /// Places or lifts a legal hold.
    Once AuditClient.set_hold(SetHoldRequest) -> SetHoldReply;
    /// Destroys a session's key.
    Copying AuditClient.erase_session(EraseSessionRequest) -> EraseSessionReply;
    /// Lists the ids of a person's sessions, to erase them.
    Idempotent AuditClient.list_owned_sessions(ListOwnedSessionsRequest) -> ListOwnedSessionsReply;
    /// Says which names match nothing that the cluster knows.
    Idempotent PoliciesClient.check_names(CheckNamesRequest) -> CheckNamesReply;
    /// Reads a version of the policy.
    Idempotent PoliciesClient.get_policy(GetPolicyRequest) -> PolicyInfo;
    /// Adds one.
    Once PoliciesClient.set_policy(SetPolicyRequest) -> PolicyInfo;
    /// Says which recorded decisions a policy would change.
    Idempotent PoliciesClient.try_policy(TryPolicyRequest) -> TryPolicyReply;
    /// Has the policy decide a tool call outside of a session.
    Idempotent PoliciesClient.decide_call(DecideCallRequest) -> DecideCallReply;
    /// Has its outcome recorded.
    Idempotent PoliciesClient.report_call(ReportCallRequest) -> ReportCallReply;
    /// Begins a sign-on.
    Idempotent SignOnClient.begin_sign_on(BeginSignOnRequest) -> BeginSignOnReply;
    /// Ends it, or finds that the person has not.
    Once SignOnClient.finish_sign_on(FinishSignOnRequest) -> FinishSignOnReply;
    /// Gets the next token of a login.
    Once SignOnClient.renew_sign_on(RenewSignOnRequest) -> Login;
    /// Revokes a login's refresh token at the identity provider.
    Once SignOnClient.revoke_renewal(RevokeRenewalRequest) -> RevokeRenewalReply;
    /// Ends a login that a newer one has replaced.
    Idempotent SignOnClient.end_replaced_login(EndReplacedLoginRequest) -> EndReplacedLoginReply;
    /// Exchanges a CI job's ID token. A retry may leave an unused token, which expires.
    Idempotent SignOnClient.exchange_id_token(ExchangeIdTokenRequest) -> Login;
    /// Replaces the keys that sign audit checkpoints.
    Once KeysClient.replace_audit_keys(ReplaceAuditKeysRequest) -> RotateClusterKeyReply;
    /// Replaces the master key on every node.
    Idempotent KeysClient.replace_master_key(ReplaceMasterKeyRequest) -> RotateClusterKeyReply;
}
