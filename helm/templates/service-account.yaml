{{- include "aiex.restoreEmptyKeys" . -}}
{{- if and (include "aiex.enabled" .) (include "aiex.createsServiceAccount" .) }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- set (include "aiex.metadata" (list . "") | fromYaml) "name" (include "aiex.serviceAccount" .) | toYaml | nindent 2 }}
  annotations: {{ .Values.serviceAccount.annotations | default dict | toJson }}
automountServiceAccountToken: false
{{- end }}
