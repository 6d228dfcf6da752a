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
          - {path: /, pathType: Prefix, backend: {service: {name: {{ quote $.Release.Name }}, port: {name: client}}}}
  {{- else }}
  parentRefs: {{ toJson .parentRefs }}
  hostnames: [{{ quote .host }}]
  rules:
    - backendRefs: [{name: {{ quote $.Release.Name }}, port: 7400}]
      {{- if eq .kind "HTTPRoute" }}
      # An answer is a stream of any length.
      timeouts: {request: 0s}
      {{- end }}
  {{- end }}
{{- end }}
{{- end }}
