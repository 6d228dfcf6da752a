{{/* Parts that several objects share. Those that take a list take the root first.

`helm upgrade --reuse-values` brings the defaults of the installed chart, so a key that 0.2.0 lacks may be absent. */}}

{{- define "aiex.enabled" }}{{ if ne (toString .Values.enabled) "false" }}true{{ end }}{{ end }}

{{/* Disks and host names carry this name, so its default never changes, not even in a parent chart. */}}
{{- define "aiex.name" }}
{{- .Values.fullnameOverride | default (list .Release.Name .Values.nameOverride | compact | join "-") }}
{{- end }}

{{- define "aiex.selector" -}}
app.kubernetes.io/name: aiex
app.kubernetes.io/instance: {{ include "aiex.name" (first .) | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* Name, namespace and labels; the second argument is a suffix for the name. */}}
{{- define "aiex.metadata" -}}
{{- $root := first . -}}
name: {{ print (include "aiex.name" $root) (last .) | quote }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  app.kubernetes.io/name: aiex
  app.kubernetes.io/instance: {{ include "aiex.name" $root | quote }}
  app.kubernetes.io/version: {{ $root.Chart.AppVersion | quote }}
{{- end }}

{{- define "aiex.secret" }}{{ .Values.secrets.name | default (include "aiex.name" .) }}{{ end }}

{{- define "aiex.tlsSecret" }}
{{- .Values.tls.secretName | default (and .Values.tls.issuer.name (print (include "aiex.name" .) "-tls")) }}
{{- end }}

{{- define "aiex.podDomain" }}{{ include "aiex.name" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}{{ end }}

{{- define "aiex.createsServiceAccount" }}
{{- if or (.Values.serviceAccount).create (and (include "aiex.hasWorkers" .) (not (.Values.serviceAccount).name)) }}true{{ end }}
{{- end }}

{{- define "aiex.serviceAccount" }}
{{- (.Values.serviceAccount).name | default (and (include "aiex.createsServiceAccount" .) (include "aiex.name" .)) }}
{{- end }}

{{/* Takes defaults and the fields that replace them. Unlike in `merge`, false and 0 count, and null removes a field. */}}
{{- define "aiex.securityContext" }}
{{- $context := first . }}
{{- range $field, $value := last . }}
{{- $context = ternary (omit $context $field) (set $context $field $value) (kindIs "invalid" $value) }}
{{- end -}}
securityContext:
  {{- toYaml $context | nindent 2 }}
{{- end }}

{{- define "aiex.pod" -}}
automountServiceAccountToken: false
{{- /* Links would be variables that begin with AIEX_. */}}
enableServiceLinks: false
{{- $context := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- if not .Values.platformAssignsUser }}
{{- $context = merge $context (dict "runAsUser" 65532 "runAsGroup" 65532 "fsGroup" 65532) }}
{{- end }}
{{ include "aiex.securityContext" (list $context .Values.podSecurityContext) }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ if kindIs "map" . }}{{ quote .name }}{{ else }}{{ quote . }}{{ end }}
  {{- end }}
{{- end }}
{{- range $key, $value := pick .Values.scheduling "nodeSelector" "tolerations" "priorityClassName" }}
{{- with $value }}
{{ $key }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}

{{- define "aiex.restricted" -}}
{{- $context := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) }}
{{- include "aiex.securityContext" (list $context .Values.securityContext) }}
terminationMessagePolicy: FallbackToLogsOnError
{{- end }}

{{- define "aiex.container" -}}
{{- with .Values.image }}
{{- /* `print` would give a long number an exponent. */}}
{{- $tag := toJson .tag | trimAll `"` | default $.Chart.AppVersion -}}
image: {{ print .repository (ternary (print ":" $tag) (print "@" .digest) (empty .digest)) | quote }}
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
    value: http{{ if $tls }}s{{ end }}://{{ include "aiex.name" $root }}.{{ $root.Release.Namespace }}.svc:7400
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
volumeMounts:
  - {name: backups, mountPath: /backups}
  {{- range .Values.backup.bucket.extraVolumeMounts }}
  - {{ toJson . }}
  {{- end }}
{{- end }}

{{/* Labels and annotations of a pod that reads or writes backups; the second argument is its component. */}}
{{- define "aiex.backupMetadata" }}
{{- $backup := (first .).Values.backup -}}
labels:
  {{- merge (include "aiex.selector" . | fromYaml) ($backup.podLabels | default dict) | toYaml | nindent 2 }}
{{- with $backup.podAnnotations }}
annotations: {{ toJson . }}
{{- end }}
{{- end }}

{{- define "aiex.backupVolumes" -}}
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
{{- range .Values.backup.bucket.extraVolumes }}
- {{ toJson . }}
{{- end }}
{{- end }}

{{/* A StatefulSet's claims cannot change, so one that exists keeps its size. */}}
{{- define "aiex.claim" -}}
{{- $size := .Values.storage.size }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "aiex.name" .) }}
{{- $size = (first .spec.volumeClaimTemplates).spec.resources.requests.storage }}
{{- end -}}
accessModes: [ReadWriteOnce]
volumeMode: Filesystem
resources: {requests: {storage: {{ quote $size }}}}
{{- with .Values.storage.className }}
storageClassName: {{ quote . }}
{{- end }}
{{- end }}
