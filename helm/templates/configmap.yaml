{{- include "aiex.restoreEmptyKeys" . -}}
{{- if include "aiex.enabled" . }}
{{- $name := include "aiex.name" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "aiex.metadata" (list . "") | nindent 2 }}
  annotations:
    aiex/may-shrink-to: {{ quote .Values.scaleGuard.mayShrinkTo }}
    {{- with include "aiex.warnings" . | trim }}
    # Neither Argo CD nor a parent chart shows the notes.
    aiex/warnings: {{ toJson . }}
    {{- end }}
data:
  {{- if include "aiex.hasWorkers" . }}
  {{- include "aiex.workerFiles" . | fromJson | toYaml | nindent 2 }}
  {{- else }}
  node.toml: {{ toJson .Values.config }}
  {{- end }}
  # Every pod: the first one founds a cluster only when all of these have none. Kept apart from the pods' template, so
  # that scaling restarts nobody.
  members: >-
    {{- range until (int .Values.replicas) }}
    {{ if . }},{{ else }}[{{ end }}"{{ $name }}-{{ . }}.{{ include "aiex.podDomain" $ }}:7401"
    {{- end }}]
{{- end }}
