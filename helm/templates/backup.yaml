{{- include "aiex.restoreEmptyKeys" . -}}
{{- define "aiex.backupPod" -}}
{{- $backup := .Values.backup -}}
metadata:
  {{- include "aiex.backupMetadata" (list . "backup") | nindent 2 }}
spec:
  {{- include "aiex.pod" . | nindent 2 }}
  serviceAccountName: {{ quote $backup.serviceAccountName }}
  restartPolicy: {{ if $backup.everySeconds }}Always{{ else }}OnFailure{{ end }}
  {{ if $backup.claim }}containers{{ else }}initContainers{{ end }}:
    - name: backup
      args: [create, backup, /backups, --keep-days={{ $backup.keepDays }}{{ with $backup.everySeconds }}, --incremental, --every={{ . }}{{ end }}]
      {{- include "aiex.client" (list . $backup.tokenSecret) | nindent 6 }}
        - {name: backups, mountPath: /backups}
  {{- with $backup.bucket.path }}
  containers:
    - name: upload
      args: [copy, --max-depth=1, "--include=*.backup", /backups, {{ print "store:" . | quote }}]
      {{- include "aiex.rclone" $ | nindent 6 }}
  {{- end }}
  volumes:
    {{- include "aiex.clientVolumes" . | nindent 4 }}
    {{- include "aiex.backupVolumes" . | nindent 4 }}
{{- end }}

{{- if or .Values.restore (not (include "aiex.enabled" .)) }}
{{- else if .Values.backup.everySeconds }}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "aiex.metadata" (list . "-backup") | nindent 2 }}
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels:
      {{- include "aiex.selector" (list . "backup") | nindent 6 }}
  template:
    {{- include "aiex.backupPod" . | nindent 4 }}
{{- else if or .Values.backup.claim .Values.backup.bucket.path }}
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- include "aiex.metadata" (list . "-backup") | nindent 2 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  successfulJobsHistoryLimit: 1
  jobTemplate:
    spec:
      # One that hangs would keep all later ones from starting.
      activeDeadlineSeconds: {{ int .Values.backup.alertAfterSeconds | default 10800 }}
      template:
        {{- include "aiex.backupPod" . | nindent 8 }}
{{- end }}
