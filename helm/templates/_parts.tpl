{{/* Parts that several objects share. Those that take a list take the root first. */}}

{{- define "aiex.selector" -}}
app.kubernetes.io/name: aiex
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* Name, namespace and labels; the second argument follows the release's name. */}}
{{- define "aiex.metadata" -}}
{{- $root := first . -}}
name: {{ print $root.Release.Name (last .) | quote }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  app.kubernetes.io/name: aiex
  app.kubernetes.io/instance: {{ $root.Release.Name | quote }}
  app.kubernetes.io/version: {{ $root.Chart.AppVersion | quote }}
{{- end }}

{{- define "aiex.secret" }}{{ .Values.secrets.name | default .Release.Name }}{{ end }}

{{- define "aiex.tlsSecret" }}
{{- .Values.tls.secretName | default (and .Values.tls.issuer.name (print .Release.Name "-tls")) }}
{{- end }}

{{- define "aiex.podDomain" }}{{ .Release.Name }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}{{ end }}

{{- define "aiex.pod" -}}
automountServiceAccountToken: false
{{- /* Links would be variables that begin with AIEX_. */}}
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $key, $value := pick .Values.scheduling "nodeSelector" "tolerations" "priorityClassName" }}
{{- with $value }}
{{ $key }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}

{{- define "aiex.restricted" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
terminationMessagePolicy: FallbackToLogsOnError
{{- end }}

{{- define "aiex.container" -}}
{{- with .Values.image -}}
image: {{ print .repository (ternary (print ":" (.tag | default $.Chart.AppVersion)) (print "@" .digest) (empty .digest)) | quote }}
imagePullPolicy: {{ .pullPolicy }}
{{- end }}
{{ include "aiex.restricted" . }}
{{- end }}

{{- define "aiex.jobResources" -}}
resources:
  requests: {cpu: 50m, memory: 64Mi}
  limits: {memory: 512Mi}
{{- end }}

{{/* A container with the terminal program; the second argument is the Secret of its token, if not the first one. More
mounts may follow. */}}
{{- define "aiex.client" -}}
{{- $root := first . }}
{{- $tls := include "aiex.tlsSecret" $root }}
{{- include "aiex.container" $root }}
{{ include "aiex.jobResources" $root }}
command: [aiex]
env:
  - name: AIEX_ENDPOINT
    value: http{{ if $tls }}s{{ end }}://{{ $root.Release.Name }}.{{ $root.Release.Namespace }}.svc:7400
  - name: AIEX_TOKEN
    valueFrom:
      {{- with last . }}
      secretKeyRef: {name: {{ quote . }}, key: token}
      {{- else }}
      secretKeyRef: {name: {{ include "aiex.secret" $root | quote }}, key: first-token}
      {{- end }}
  {{- if $tls }}
  - {name: AIEX_CA_FILE, value: /etc/aiex/tls/ca.crt}
  {{- end }}
volumeMounts:
  - {name: tmp, mountPath: /tmp}
  {{- if $tls }}
  - {name: tls, mountPath: /etc/aiex/tls}
  {{- end }}
{{- end }}

{{- define "aiex.clientVolumes" -}}
- {name: tmp, emptyDir: {sizeLimit: 256Mi}}
{{- with include "aiex.tlsSecret" . }}
- {name: tls, secret: {secretName: {{ quote . }}, items: [{key: ca.crt, path: ca.crt}]}}
{{- end }}
{{- end }}

{{- define "aiex.rclone" -}}
image: {{ .Values.backup.bucket.image | quote }}
{{ include "aiex.restricted" . }}
{{ include "aiex.jobResources" . }}
command: [rclone, --config=]
envFrom: [{secretRef: {name: {{ .Values.backup.bucket.secretName | quote }}}}]
volumeMounts: [{name: backups, mountPath: /backups}]
{{- end }}

{{- define "aiex.backupVolume" -}}
- name: backups
  {{- with .Values.backup.claim }}
  persistentVolumeClaim: {claimName: {{ quote . }}}
  {{- else }}
  ephemeral:
    volumeClaimTemplate:
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ quote $.Values.backup.bucket.stagingSize }}}}
        {{- with $.Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
  {{- end }}
{{- end }}

{{/* A StatefulSet's claims cannot change, so one that exists keeps its size. */}}
{{- define "aiex.claim" -}}
{{- $size := .Values.storage.size }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- $size = (first .spec.volumeClaimTemplates).spec.resources.requests.storage }}
{{- end -}}
accessModes: [ReadWriteOnce]
volumeMode: Filesystem
resources: {requests: {storage: {{ quote $size }}}}
{{- with .Values.storage.className }}
storageClassName: {{ quote . }}
{{- end }}
{{- end }}
