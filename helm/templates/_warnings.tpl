{{/* Likely mistakes, one a line. Objects outside the chart can make such values work, so they are not refused. */}}
{{- define "aiex.warnings" }}
{{- $backup := .Values.backup }}
{{- $policy := .Values.networkPolicy }}
{{- if and .Values.config (not (include "aiex.readsToml" .)) }}
Helm before 3.17 cannot read config. Check that networkPolicy.egress allows its addresses.
{{- end }}
{{- range (include "aiex.egress" . | fromJson).warnings }}
{{ . }}
{{- end }}
{{- if include "aiex.hasWorkers" . }}
{{- range (include "aiex.forgeEgress" . | fromJson).warnings }}
{{ . }}
{{- end }}
{{- if not .Values.workers.networkPolicy.enabled }}
Project code in workers can bypass the proxy and its policy. Set workers.networkPolicy.enabled, unless another policy confines them.
{{- end }}
{{- end }}
{{- if and .Values.monitoring.enabled $policy.enabled (not $policy.monitoring) }}
No rule lets Prometheus reach the nodes. Name it in networkPolicy.monitoring.
{{- end }}
{{- if and .Values.monitoring.enabled $backup.alertAfterSeconds (or $backup.claim $backup.bucket.path) }}
{{- $interval := include "aiex.backupIntervalSeconds" . | int }}
{{- if le (int $backup.alertAfterSeconds) $interval }}
Backups are up to {{ $interval }} s apart, so AiexBackupStale fires between them. Set backup.alertAfterSeconds=0 to follow the schedule.
{{- end }}
{{- end }}
{{- if and (hasSuffix "Route" .Values.expose.kind) (include "aiex.tlsSecret" .) (not (.Values.expose.backendCA).name) }}
The nodes require TLS, so the gateway needs a BackendTLSPolicy. Set expose.backendCA.name, unless you have your own.
{{- end }}
{{- if kindIs "float64" .Values.image.tag }}
image.tag is read as the number {{ toJson .Values.image.tag }}. Quote it if that is not what you wrote.
{{- end }}
{{- range $key, $path := include "aiex.settings" . | fromJson }}
{{- $is_sink := regexMatch `^audit\.sink\.[0-9]+\.path$` $key }}
{{- if and $path (or $is_sink (eq $key "cluster.kms_socket")) }}
{{- $has_volume := hasPrefix "/data/" $path }}
{{- range $.Values.extraVolumeMounts }}
{{- $is_below := hasPrefix (print (clean .mountPath) "/") (print (clean $path) "/") }}
{{- $has_volume = or $has_volume (and $is_below (not (and $is_sink .readOnly))) }}
{{- end }}
{{- if not $has_volume }}
{{ $path }} ({{ $key }}) is on no {{ if $is_sink }}lasting, writable {{ end }}volume. Add one with extraVolumes and extraVolumeMounts.
{{- end }}
{{- end }}
{{- end }}
{{- end }}
