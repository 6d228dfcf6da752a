{{/* The settings and pod templates from which the nodes make the workers' Jobs. */}}

{{- define "aiex.hasWorkers" }}
{{- if (.Values.workers).enabled }}
{{- if not .Values.workers.poolDefaults }}
{{- fail "the installed release has no defaults for workers: upgrade with --reset-then-reuse-values instead of --reuse-values" }}
{{- end }}true
{{- end }}
{{- end }}

{{/* JSON: the default namespace, then those of teams. */}}
{{- define "aiex.workerNamespaces" }}
{{- $default := .Values.workers.namespace | default (print (include "aiex.name" .) "-workers") }}
{{- prepend (values .Values.workers.teamNamespaces | sortAlpha) $default | uniq | toJson }}
{{- end }}

{{/* Takes the root and a pool. JSON: the pool with its defaults. Unlike in `merge`, false and empty values count. */}}
{{- define "aiex.pool" }}
{{- $pool := deepCopy (first .).Values.workers.poolDefaults }}
{{- range $key, $value := omit (last .) "postgres" }}{{ $_ := set $pool $key $value }}{{ end }}
{{- range $key, $value := (last .).postgres }}{{ $_ := set $pool.postgres $key $value }}{{ end }}
{{- toJson $pool }}
{{- end }}

{{/* JSON: the files of the ConfigMap, with `config` at the start of node.toml. */}}
{{- define "aiex.workerFiles" }}
{{- $files := dict "node.toml" (print .Values.config "\n" (include "aiex.workerSettings" .) "\n") }}
{{- range .Values.workers.pools }}
  {{- $pool := include "aiex.pool" (list $ .) | fromJson }}
  {{- $_ := set $files (printf "pool-%s.json" .name) (include "aiex.workerPod" (list $ "worker" $pool) | fromYaml | toJson) }}
{{- end }}
{{- $forge := pick .Values.workers.poolDefaults "diskSize" "nodeSelector" "affinity" "tolerations" "priorityClassName" }}
{{- range $key, $value := .Values.workers.forgePod }}{{ $_ := set $forge $key $value }}{{ end }}
{{- set $files "forge.json" (include "aiex.workerPod" (list . "forge" $forge) | fromYaml | toJson) | toJson }}
{{- end }}

{{- define "aiex.workerSettings" }}
{{- $workers := .Values.workers }}
{{- $tls := include "aiex.tlsSecret" . -}}
[workers]
launcher = "kubernetes"
endpoint = "http{{ if $tls }}s{{ end }}://{{ include "aiex.name" . }}.{{ .Release.Namespace }}.svc:7400"
{{- if $tls }}
ca_file = "/etc/aiex/tls/ca.crt"
{{- end }}
{{- if $workers.networkPolicy.enabled }}
closed_address = "{{ include "aiex.podDomain" . }}:7401"
{{- end }}
namespace = {{ include "aiex.workerNamespaces" . | fromJsonArray | first | toJson }}
{{- range $team, $namespace := $workers.teamNamespaces }}
team_namespaces.{{ toJson $team }} = {{ toJson $namespace }}
{{- end }}
running_max = {{ int $workers.runningMax }}
team_running_max = {{ int $workers.teamRunningMax }}
idle_ms = {{ mul $workers.idleSeconds 1000 }}
start_ms_max = {{ mul $workers.startSeconds 1000 }}
silence_ms = {{ mul $workers.silenceSeconds 1000 }}
life_ms_max = {{ mul $workers.lifeSeconds 1000 }}
seed_bytes_max = {{ mul $workers.seedMebibytes 1024 1024 }}
forge_template = "/etc/aiex/config/forge.json"
{{- if $workers.webhookSecret }}
webhook_secret = "file:/etc/aiex/workers/webhook"
{{- end }}
{{- range $workers.pools }}
{{- $pool := include "aiex.pool" (list $ .) | fromJson }}
[[workers.pool]]
name = {{ toJson .name }}
{{- with $pool.elixir }}
elixir = {{ toJson . }}
{{- end }}
template = "/etc/aiex/config/pool-{{ .name }}.json"
variables = [{{ range $pool.env }}{{ toJson .name }},{{ end }}]
{{- end }}
{{- range $number, $forge := $workers.forges }}
[[workers.forge]]
token = "file:/etc/aiex/workers/forge-{{ $number }}"
{{- range $key, $value := omit $forge "tokenSecret" }}
{{ snakecase $key }} = {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}

{{/* Takes the root, the component and a pool. The node adds the command, its own address and the session's Secret. */}}
{{- define "aiex.workerPod" }}
{{- $root := first . }}
{{- $component := index . 1 }}
{{- $pool := last . }}
{{- $tolerations := $pool.tolerations | default list }}
{{- range list "node.kubernetes.io/not-ready" "node.kubernetes.io/unreachable" }}
  {{- $tolerations = append $tolerations (dict "key" . "operator" "Exists" "effect" "NoExecute" "tolerationSeconds" 30) }}
{{- end }}
{{- /* Without the nodes' security contexts: what is relaxed for them must not reach project code. */}}
{{- $values := dict "image" $root.Values.workers.image "platformAssignsUser" $root.Values.platformAssignsUser }}
{{- $scope := dict "Chart" $root.Chart "Values" (set $values "scheduling" (set (deepCopy $pool) "tolerations" $tolerations)) }}
{{- $container := include "aiex.container" $scope | fromYaml }}
{{- $_ := set $container "image" ($pool.image | default $container.image) -}}
metadata:
  labels: {{ merge (include "aiex.selector" (list $root $component) | fromYaml) ($pool.labels | default dict) | toJson }}
  annotations: {{ merge (deepCopy ($pool.annotations | default dict)) (dict "cluster-autoscaler.kubernetes.io/safe-to-evict" "false" "karpenter.sh/do-not-disrupt" "true") | toJson }}
spec:
  {{- include "aiex.pod" $scope | nindent 2 }}
  {{- range $key, $value := pick $pool "runtimeClassName" "affinity" }}
  {{- with $value }}
  {{ $key }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  terminationGracePeriodSeconds: 5
  {{- if eq $component "worker" }}
  # A lookup fails at once, instead of waiting for packets that the policy drops.
  dnsPolicy: None
  dnsConfig: {nameservers: [127.0.0.1]}
  {{- end }}
  {{- if or ($pool.postgres).enabled $pool.sidecars }}
  initContainers:
    {{- if $pool.postgres.enabled }}
    - {{ include "aiex.postgres" (list $root (deepCopy $container) $pool.postgres) | fromYaml | toJson }}
    {{- end }}
    {{- range $pool.sidecars }}
    {{- $context := include "aiex.restricted" (dict "Values" .) | fromYaml }}
    - {{ merge $context (dict "restartPolicy" "Always") (omit . "securityContext") | toJson }}
    {{- end }}
  {{- end }}
  containers:
    - name: worker
      {{- toYaml $container | nindent 6 }}
      workingDir: /work
      env:
        - {name: HOME, value: /tmp/home}
        {{- range $pool.env }}
        - {{ toJson . }}
        {{- end }}
      resources: {{ toJson $pool.resources }}
      volumeMounts:
        - {name: work, mountPath: /work}
        - {name: tmp, mountPath: /tmp}
        - {name: home, mountPath: /tmp/home}
        {{- range $pool.extraVolumeMounts }}
        - {{ toJson . }}
        {{- end }}
  volumes:
    {{- range list "work" "tmp" "home" (ternary "" "postgres" (not ($pool.postgres).enabled)) | compact }}
    - {name: {{ . }}, emptyDir: {sizeLimit: {{ quote $pool.diskSize }}}}
    {{- end }}
    {{- range $pool.extraVolumes }}
    - {{ toJson . }}
    {{- end }}
{{- end }}

{{/* Takes the root, the worker's container and a pool's `postgres`. It shares no volume with the worker, since a
database superuser can run programs. */}}
{{- define "aiex.postgres" }}
{{- $container := index . 1 }}
{{- $postgres := last . }}
{{- if not (first .).Values.platformAssignsUser }}
  {{- $_ := set $container.securityContext "runAsUser" (int $postgres.runAsUser) }}
{{- end -}}
name: postgres
restartPolicy: Always
{{ set $container "image" ($postgres.image | default $container.image) | toYaml }}
command:
  - sh
  - -ec
  - |
    [ -e "$PGDATA/postmaster.opts" ] || { rm -rf "$PGDATA"; initdb -U postgres -A trust -E UTF8 --locale C.UTF-8 --no-sync; }
    exec postgres -h localhost -k /tmp -c fsync=off -c max_connections=300
env:
  - {name: PGDATA, value: /tmp/data}
  - {name: PGPORT, value: {{ quote $postgres.port }}}
startupProbe:
  exec: {command: [pg_isready, -h, 127.0.0.1, -U, postgres]}
  periodSeconds: 1
  timeoutSeconds: 5
  failureThreshold: 120
resources: {{ toJson $postgres.resources }}
volumeMounts: [{name: postgres, mountPath: /tmp}]
{{- end }}

{{/* Volumes of the nodes. The API token is projected, so that the nodes' sidecars do not get it. */}}
{{- define "aiex.launcherVolumes" -}}
- name: kubernetes-api
  projected:
    sources:
      - serviceAccountToken: {path: token}
      - configMap: {name: kube-root-ca.crt}
      - downwardAPI: {items: [{path: namespace, fieldRef: {fieldPath: metadata.namespace}}]}
{{- if or .Values.workers.forges .Values.workers.webhookSecret }}
- name: worker-secrets
  projected:
    sources:
      {{- range $number, $forge := .Values.workers.forges }}
      - secret: {name: {{ quote .tokenSecret }}, items: [{key: token, path: forge-{{ $number }}}]}
      {{- end }}
      {{- with .Values.workers.webhookSecret }}
      - secret: {name: {{ quote . }}, items: [{key: secret, path: webhook}]}
      {{- end }}
{{- end }}
{{- end }}

{{/* As aiex.egress, for the forge pods. */}}
{{- define "aiex.forgeEgress" }}
{{- $workers := .Values.workers }}
{{- $policy := dict "enabled" $workers.networkPolicy.enabled "egress" $workers.networkPolicy.forgeEgress }}
{{- $values := dict "config" "" "env" $workers.forgePod.env "networkPolicy" $policy "workers" (pick $workers "enabled" "forges") }}
{{- $scope := set (omit . "Values") "Values" (set $values "clusterDomain" .Values.clusterDomain) }}
{{- include "aiex.egress" $scope | replace "networkPolicy.egress" "workers.networkPolicy.forgeEgress" }}
{{- end }}
