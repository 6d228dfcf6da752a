{{- if .Values.secrets.create }}
{{- $name := include "aiex.secret" . }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ quote $name }}
  namespace: {{ quote .Release.Namespace }}
  annotations:
    # Disks and backups outlive the release, and cannot be read without it.
    helm.sh/resource-policy: keep
immutable: true
data:
  {{- with lookup "v1" "Secret" .Release.Namespace $name }}
  {{- toYaml .data | nindent 2 }}
  {{- else }}
  cluster-secret: {{ randBytes 32 | sha256sum | b64enc }}
  master-key: {{ randBytes 32 | sha256sum | b64enc }}
  first-token: {{ printf "aiex_%.16s_%s" (randBytes 32 | sha256sum) (randBytes 32 | sha256sum) | b64enc }}
  {{- end }}
{{- end }}
