{{- if .Values.tls.issuer.name }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "aiex.metadata" (list . "") | nindent 2 }}
spec:
  secretName: {{ include "aiex.tlsSecret" . | quote }}
  issuerRef: {{ toJson .Values.tls.issuer }}
  dnsNames:
    - {{ .Release.Name }}.{{ .Release.Namespace }}.svc
    - {{ .Release.Name }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
    {{- range .Values.tls.dnsNames }}
    - {{ quote . }}
    {{- end }}
{{- end }}
