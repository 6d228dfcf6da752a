{{/* Values that do not go together, in words; the schema checks each one alone. */}}
{{- $backup := .Values.backup }}
{{- $expose := .Values.expose }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,44}$" .Release.Name) }}
{{- fail "the name of the release becomes part of host names: a letter, then at most 44 letters, digits and dashes" }}
{{- else if and $backup.claim $backup.bucket.path }}
{{- fail "set backup.claim or backup.bucket.path, not both" }}
{{- else if and $backup.bucket.path (not $backup.bucket.secretName) }}
{{- fail "backup.bucket.path needs backup.bucket.secretName, with the settings of the store" }}
{{- else if and $backup.everySeconds (not $backup.claim) }}
{{- fail "backup.everySeconds needs backup.claim" }}
{{- else if and .Values.restore (not (or $backup.claim $backup.bucket.path)) }}
{{- fail "restore needs backup.claim or backup.bucket.path, where the backup is" }}
{{- else if and (eq .Values.restore "latest") $backup.bucket.path }}
{{- fail "restore from a bucket needs the name of the backup, as aiex-20270101T000000Z-3f2a9c1e.backup" }}
{{- else if and (ne $expose.kind "None") (not $expose.host) }}
{{- fail "expose.kind needs expose.host" }}
{{- else if and (hasSuffix "Route" $expose.kind) (not $expose.parentRefs) }}
{{- fail "a route needs expose.parentRefs, the Gateways that it belongs to" }}
{{- else if and (or (ne $expose.kind "None") (ne .Values.service.type "ClusterIP")) .Values.networkPolicy.enabled (not .Values.networkPolicy.clients) }}
{{- fail "a way in from outside needs networkPolicy.clients: the pods of your gateway, or the addresses of your clients" }}
{{- end }}
{{- /* The admission policy can count ready pods; here it is seen which they are. */}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- $wanted := int $.Values.replicas }}
{{- $is_prepared := and (eq $wanted (int $.Values.scaleGuard.mayShrinkTo)) (eq $wanted (int .status.readyReplicas)) }}
{{- range untilStep $wanted (int .spec.replicas) 1 }}
{{- range (lookup "v1" "Pod" $.Release.Namespace (print $.Release.Name "-" .) | dig "status" "containerStatuses" list) }}
{{- $is_prepared = and $is_prepared (not .ready) }}
{{- end }}
{{- end }}
{{- if and (lt $wanted (int .spec.replicas)) (not $is_prepared) }}
{{- fail "these pods hold data: decommission the highest with --wait, see that all others are ready, and set scaleGuard.mayShrinkTo (docs/runbooks/scale.md)" }}
{{- end }}
{{- end }}
{{- if .Values.restore }}
{{- if lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- fail "restore is for a new release, and this one has nodes: see docs/runbooks/restore.md" }}
{{- end }}
{{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items }}
{{- if regexMatch (printf "^data-%s-[1-9][0-9]*$" $.Release.Name) .metadata.name }}
{{- fail (print "restore needs empty disks, and " .metadata.name " is one of the old cluster: see docs/runbooks/restore.md") }}
{{- end }}
{{- end }}
{{- end }}
