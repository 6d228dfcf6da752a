{{- include "aiex.restoreEmptyKeys" . -}}
{{- if include "aiex.enabled" . }}
{{- $name := include "aiex.name" . }}
{{- with .Values.restore }}
{{- $file := ternary "/backups" (print "/backups/" .) (eq . "latest") }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ $name }}-0
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "aiex.selector" (list $ "node") | nindent 4 }}
  annotations:
    # The first pod takes it over when `restore` is empty again.
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false
spec:
  {{- include "aiex.claim" $ | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "aiex.metadata" (list $ "-restore") | nindent 2 }}
spec:
  backoffLimit: 0
  template:
    metadata:
      {{- include "aiex.backupMetadata" (list $ "restore") | nindent 6 }}
    spec:
      {{- include "aiex.pod" $ | nindent 6 }}
      serviceAccountName: {{ quote $.Values.backup.serviceAccountName }}
      restartPolicy: Never
      {{- if $.Values.backup.bucket.path }}
      initContainers:
        - name: download
          args: [copyto, {{ printf "store:%s/%s" $.Values.backup.bucket.path . | quote }}, {{ quote $file }}]
          {{- include "aiex.rclone" $ | nindent 10 }}
      {{- end }}
      containers:
        - name: restore
          {{- include "aiex.container" $ | nindent 10 }}
          args: [--restore, {{ quote $file }}, --restore-only]
          env:
            - {name: AIEX__CLUSTER__MASTER_KEY, value: "file:/etc/aiex/secrets/master-key"}
            - {name: AIEX__NODE__PLANNED_NODES, value: {{ quote $.Values.plannedReplicas }}}
            - {name: AIEX__NODE__SHUTDOWN_GRACE_MS, value: "600000"}
          resources: {{ toJson $.Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: backups, mountPath: /backups, readOnly: true}
            - {name: secrets, mountPath: /etc/aiex/secrets}
      volumes:
        - {name: data, persistentVolumeClaim: {claimName: data-{{ $name }}-0}}
        - {name: secrets, secret: {secretName: {{ include "aiex.secret" $ | quote }}}}
        {{- include "aiex.backupVolumes" $ | nindent 8 }}
{{- end }}
{{- end }}
