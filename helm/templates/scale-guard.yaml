{{- include "aiex.restoreEmptyKeys" . -}}
{{- if and (include "aiex.enabled" .) .Values.scaleGuard.enabled }}
{{- $name := include "aiex.name" . }}
{{- $policy := printf "scale-guard.%s.%s" $name .Release.Namespace }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $policy }}
spec:
  failurePolicy: Fail
  matchConstraints:
    namespaceSelector:
      matchLabels: {kubernetes.io/metadata.name: {{ quote .Release.Namespace }}}
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [statefulsets, statefulsets/scale]
        resourceNames: [{{ quote $name }}]
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [configmaps]
        resourceNames: [{{ quote $name }}]
  variables:
    - {name: members, expression: "[oldObject, object].map(it, string(it.?data.?members.orValue('')).findAll(':7401').size())"}
    - {name: before, expression: "oldObject.?spec.?replicas.orValue(0)"}
    - {name: after, expression: "object.?spec.?replicas.orValue(0)"}
    - {name: allowed, expression: "object.metadata.?annotations[?'aiex/may-shrink-to'].orValue('')"}
  validations:
    # The first pod would found a cluster without asking those that are left out.
    - expression: "variables.members[1] >= variables.members[0] || variables.allowed == string(variables.members[1])"
      message: "these pods hold data: fewer members need scaleGuard.mayShrinkTo (docs/runbooks/scale.md)"
    # `kubectl scale` and autoscalers would leave the list of members behind.
    - expression: "request.kind.kind != 'Scale' || variables.after == variables.before"
      message: "these pods hold data: change `replicas` of the chart instead (docs/runbooks/scale.md)"
    # A decommissioned pod is not ready, so an annotation that was left from last time is not enough.
    - expression: >-
        variables.after >= variables.before || variables.after > 0 && variables.allowed == string(variables.after)
        && oldObject.?status.?readyReplicas.orValue(0) == variables.after
      message: >-
        these pods hold data: decommission the highest with --wait, see that all others are ready, and set
        scaleGuard.mayShrinkTo (docs/runbooks/scale.md)
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $policy }}
spec:
  policyName: {{ $policy }}
  validationActions: [Deny]
{{- end }}
