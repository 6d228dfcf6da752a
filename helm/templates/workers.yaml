{{- include "aiex.restoreEmptyKeys" . -}}
{{- if and (include "aiex.enabled" .) (include "aiex.hasWorkers" .) }}
{{- $workers := .Values.workers }}
{{- range $namespace := include "aiex.workerNamespaces" . | fromJsonArray }}
{{- $metadata := set (include "aiex.metadata" (list $ "-launcher") | fromYaml) "namespace" $namespace }}
{{- if $workers.createNamespaces }}
---
apiVersion: v1
kind: Namespace
metadata:
  name: {{ quote $namespace }}
  labels: {pod-security.kubernetes.io/enforce: restricted}
  annotations:
    # It may hold the operator's Secrets, and a restore reinstalls the release.
    helm.sh/resource-policy: keep
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- toYaml $metadata | nindent 2 }}
rules:
  - {apiGroups: [batch], resources: [jobs], verbs: [create, get, delete]}
  - {apiGroups: [""], resources: [secrets], verbs: [create]}
  - {apiGroups: [""], resources: [pods, events], verbs: [list]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- toYaml $metadata | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ quote $metadata.name }}}
subjects:
  - {kind: ServiceAccount, name: {{ include "aiex.serviceAccount" $ | quote }}, namespace: {{ quote $.Release.Namespace }}}
{{- if $workers.networkPolicy.enabled }}
{{- range $component := list "worker" "forge" }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- set $metadata "name" (print (include "aiex.name" $) "-" $component) | toYaml | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "aiex.selector" (list $ $component) | nindent 6 }}
  policyTypes: [Ingress, Egress]
  egress:
    - ports: [{port: 7400}]
      to:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: {{ quote $.Release.Namespace }}}
          podSelector:
            matchLabels:
              {{- include "aiex.selector" (list $ "node") | nindent 14 }}
    {{- if eq $component "forge" }}
    - ports: [{port: 53, protocol: UDP}, {port: 53}]
    {{- range concat $workers.networkPolicy.forgeEgress (include "aiex.forgeEgress" $ | fromJson).rules }}
    - {{ toJson . }}
    {{- end }}
    {{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
