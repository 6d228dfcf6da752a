{{- include "aiex.restoreEmptyKeys" . -}}
{{- if include "aiex.enabled" . }}
{{- $name := include "aiex.name" . }}
{{- $monitoring := .Values.monitoring }}
{{- if $monitoring.enabled }}
{{- $job := printf "%s/%s" .Release.Namespace $name }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "aiex.metadata" (list . "") | nindent 2 }}
    {{- with $monitoring.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels:
      {{- include "aiex.selector" (list . "node") | nindent 6 }}
  podMetricsEndpoints:
    - port: operations
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ quote $job }}}
        # A pod keeps its name, and not its address.
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
---
{{- $rules := .Files.Get "files/alerts.yaml" | replace "10800" (include "aiex.backupAlertSeconds" .) }}
{{- $rules = $rules | replace `"aiex"` (quote $job) | replace "docs/runbooks/" $monitoring.runbookUrl }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "aiex.metadata" (list . "") | nindent 2 }}
    {{- with $monitoring.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  {{- $rules | nindent 2 }}
{{- end }}
{{- if $monitoring.dashboards }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "aiex.metadata" (list . "-dashboards") | nindent 2 }}
    grafana_dashboard: "1"
data:
  {{- (.Files.Glob "files/*.json").AsConfig | nindent 2 }}
{{- end }}
{{- end }}
