{{- include "aiex.restoreEmptyKeys" . -}}
{{/* Values that do not go together, in words; the schema checks each one alone. */}}

{{/* Takes the values with extra volumes, their prefix, and the names and paths of the chart's own volumes. */}}
{{- define "aiex.checkVolumes" }}
{{- $names := list }}
{{- range .values.extraVolumes }}
{{- if has .name (concat $names $.names) }}
{{- fail (printf "%sextraVolumes: the name %s is taken" $.prefix .name) }}
{{- end }}
{{- $names = append $names .name }}
{{- end }}
{{- $paths := .paths }}
{{- range .values.extraVolumeMounts }}
{{- if not (has .name $names) }}
{{- fail (printf "%sextraVolumeMounts: %s is not in %sextraVolumes" $.prefix .name $.prefix) }}
{{- else if has (clean .mountPath) $paths }}
{{- fail (printf "%sextraVolumeMounts: the path %s is taken" $.prefix .mountPath) }}
{{- end }}
{{- $paths = append $paths (clean .mountPath) }}
{{- end }}
{{- end }}

{{- define "aiex.checkWorkers" }}
{{- if has .Release.Namespace (include "aiex.workerNamespaces" . | fromJsonArray) }}
{{- fail "workers need a namespace of their own, since a Job beside the nodes can mount the master key: change workers.namespace or workers.teamNamespaces" }}
{{- else if eq (include "aiex.serviceAccount" .) "default" }}
{{- fail "with the account `default`, every pod of the namespace could start Jobs: change serviceAccount.name" }}
{{- end }}
{{- $pods := dict "workers.forgePod." .Values.workers.forgePod }}
{{- range .Values.workers.pools }}
{{- $prefix := printf "workers.pools[%s]." .name }}
{{- if hasKey $pods $prefix }}{{ fail (printf "workers.pools: the name %s is taken" .name) }}{{ end }}
{{- $_ := set $pods $prefix (include "aiex.pool" (list $ .) | fromJson) }}
{{- end }}
{{- range $prefix, $pod := $pods }}
{{- $own := dict "names" (list "work" "tmp" "home" "postgres") "paths" (list "/work" "/tmp" "/tmp/home" "/run/aiex-worker") }}
{{- include "aiex.checkVolumes" (merge $own (dict "prefix" $prefix "values" $pod)) }}
{{- $names := list "worker" (and ($pod.postgres).enabled "postgres") }}
{{- range $pod.sidecars }}
{{- if has .name $names }}{{ fail (printf "%ssidecars: the name %s is taken" $prefix .name) }}{{ end }}
{{- $names = append $names .name }}
{{- end }}
{{- end }}
{{- end }}

{{- if include "aiex.enabled" . }}
{{- $name := include "aiex.name" . }}
{{- $backup := .Values.backup }}
{{- $expose := .Values.expose }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,44}$" $name) }}
{{- fail "the name of the release, with nameOverride or fullnameOverride, becomes part of host names: a letter, then at most 44 letters, digits and dashes" }}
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
{{- else if and ($expose.backendCA).name (not (include "aiex.tlsSecret" .)) }}
{{- fail "expose.backendCA needs TLS on the nodes: tls.secretName or tls.issuer" }}
{{- else if not (or .Values.tls.issuer.group (has .Values.tls.issuer.kind (list "Issuer" "ClusterIssuer"))) }}
{{- fail "a tls.issuer.kind other than Issuer and ClusterIssuer needs tls.issuer.group" }}
{{- else if and (.Values.serviceAccount).annotations (not (include "aiex.createsServiceAccount" .)) }}
{{- fail "serviceAccount.annotations needs serviceAccount.create; annotate an existing account yourself" }}
{{- end }}
{{- $paths := list "/data" "/tmp" "/etc/aiex/config" "/etc/aiex/secrets" "/etc/aiex/tls" }}
{{- $volumes := list "data" "tmp" "config" "secrets" "tls" "backups" }}
{{- if include "aiex.hasWorkers" . }}
{{- include "aiex.checkWorkers" . }}
{{- $paths = concat $paths (list "/etc/aiex/workers" "/var/run/secrets/kubernetes.io/serviceaccount") }}
{{- $volumes = concat $volumes (list "worker-secrets" "kubernetes-api") }}
{{- end }}
{{- include "aiex.checkVolumes" (dict "prefix" "" "values" .Values "names" $volumes "paths" $paths) }}
{{- include "aiex.checkVolumes" (dict "prefix" "backup.bucket." "values" $backup.bucket "names" $volumes "paths" (list "/backups")) }}
{{- /* A parent chart may have this one under several aliases, which aiex/chart tells apart. */}}
{{- if and .Release.IsUpgrade (not (lookup "apps/v1" "StatefulSet" .Release.Namespace $name)) }}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
{{- $marks := .metadata.annotations | default dict }}
{{- $is_of_release := and (hasKey $marks "aiex/may-shrink-to") (eq (get $marks "meta.helm.sh/release-name") $.Release.Name) }}
{{- if and $is_of_release (has (get $marks "aiex/chart") (list "" $.Chart.Name)) }}
{{- fail (printf "the name %s would start a new cluster on empty disks: keep the old one with fullnameOverride=%s" $name .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
{{- /* The admission policy can count ready pods; here it is seen which they are. */}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $wanted := int $.Values.replicas }}
{{- $is_prepared := and (eq $wanted (int $.Values.scaleGuard.mayShrinkTo)) (eq $wanted (int .status.readyReplicas)) }}
{{- range untilStep $wanted (int .spec.replicas) 1 }}
{{- range (lookup "v1" "Pod" $.Release.Namespace (print $name "-" .) | dig "status" "containerStatuses" list) }}
{{- $is_prepared = and $is_prepared (not .ready) }}
{{- end }}
{{- end }}
{{- if and (lt $wanted (int .spec.replicas)) (not $is_prepared) }}
{{- fail "these pods hold data: decommission the highest with --wait, see that all others are ready, and set scaleGuard.mayShrinkTo (docs/runbooks/scale.md)" }}
{{- end }}
{{- end }}
{{- if .Values.restore }}
{{- if lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- fail "restore is for a new release, and this one has nodes: see docs/runbooks/restore.md" }}
{{- end }}
{{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items }}
{{- if regexMatch (printf "^data-%s-[1-9][0-9]*$" $name) .metadata.name }}
{{- fail (print "restore needs empty disks, and " .metadata.name " is one of the old cluster: see docs/runbooks/restore.md") }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
