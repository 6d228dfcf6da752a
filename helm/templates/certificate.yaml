{{- include "aiex.restoreEmptyKeys" . -}}
{{- if and (include "aiex.enabled" .) .Values.tls.issuer.name }}
{{- $name := include "aiex.name" . }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "aiex.metadata" (list . "") | nindent 2 }}
spec:
  secretName: {{ include "aiex.tlsSecret" . | quote }}
  issuerRef: {{ with .Values.tls.issuer }}{{ ternary (omit . "group") . (empty .group) | toJson }}{{ end }}
  dnsNames:
    - {{ $name }}.{{ .Release.Namespace }}.svc
    - {{ $name }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
    {{- range .Values.tls.dnsNames }}
    - {{ quote . }}
    {{- end }}
{{- end }}
