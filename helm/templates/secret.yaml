{{- include "aiex.restoreEmptyKeys" . -}}
{{- if and (include "aiex.enabled" .) .Values.secrets.create }}
{{- $secret := include "aiex.secret" . }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ quote $secret }}
  namespace: {{ quote .Release.Namespace }}
  annotations:
    # Disks and backups outlive the release, and cannot be read without it.
    helm.sh/resource-policy: keep
immutable: true
data:
  {{- with lookup "v1" "Secret" .Release.Namespace $secret }}
  {{- toYaml .data | nindent 2 }}
  {{- else }}
  cluster-secret: {{ randBytes 32 | sha256sum | b64enc }}
  master-key: {{ randBytes 32 | sha256sum | b64enc }}
  first-token: {{ printf "aiex_%.16s_%s" (randBytes 32 | sha256sum) (randBytes 32 | sha256sum) | b64enc }}
  {{- end }}
{{- end }}
