{{- include "aiex.restoreEmptyKeys" . -}}
{{- if include "aiex.enabled" . }}
{{- $name := include "aiex.name" . }}
{{- with .Values.expose }}
{{- if ne .kind "None" }}
apiVersion: {{ if ne .kind "Ingress" }}gateway.{{ end }}networking.k8s.io/v1
kind: {{ .kind }}
metadata:
  {{- include "aiex.metadata" (list $ "") | nindent 2 }}
  annotations: {{ toJson .annotations }}
spec:
  {{- if eq .kind "Ingress" }}
  {{- with .className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- if .tlsSecret }}
  tls: [{hosts: [{{ quote .host }}], secretName: {{ quote .tlsSecret }}}]
  {{- end }}
  rules:
    - host: {{ quote .host }}
      http:
        paths:
          - {path: /, pathType: Prefix, backend: {service: {name: {{ quote $name }}, port: {name: client}}}}
  {{- else }}
  parentRefs: {{ toJson .parentRefs }}
  hostnames: [{{ quote .host }}]
  rules:
    - backendRefs: [{name: {{ quote $name }}, port: 7400}]
      {{- if eq .kind "HTTPRoute" }}
      # An answer is a stream of any length.
      timeouts: {request: 0s}
      {{- end }}
  {{- end }}
{{- end }}
{{- if and (hasSuffix "Route" .kind) (.backendCA).name }}
---
apiVersion: gateway.networking.k8s.io/v1
kind: BackendTLSPolicy
metadata:
  {{- include "aiex.metadata" (list $ "") | nindent 2 }}
spec:
  targetRefs: [{group: "", kind: Service, name: {{ quote $name }}, sectionName: client}]
  validation:
    hostname: {{ $name }}.{{ $.Release.Namespace }}.svc
    caCertificateRefs: [{group: "", kind: {{ .backendCA.kind | default "ConfigMap" }}, name: {{ quote .backendCA.name }}}]
{{- end }}
{{- end }}
{{- end }}
