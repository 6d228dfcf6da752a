{{/* Compares the nodes' destinations with networkPolicy.egress. A list without the default rule is a deliberate limit,
which another policy may complete, so it is neither widened nor refused. */}}

{{/* JSON: the `rules` to add, `notes` on them, and `warnings` of what stays closed. */}}
{{- define "aiex.egress" }}
{{- $rules := list }}
{{- $notes := list }}
{{- $warnings := list }}
{{- $policy := .Values.networkPolicy }}
{{- $link_local := "169.254.0.0/16" }}
{{- $anywhere := dict "ipBlock" (dict "cidr" "0.0.0.0/0" "except" (list $link_local)) }}
{{- $may_open := contains (dict "to" (list $anywhere) "ports" (list (dict "port" 443)) | toJson) (toJson $policy.egress) }}
{{- range $key, $address := include "aiex.destinations" . | fromJson }}
  {{- $host := $address.host }}
  {{- $port := int $address.port }}
  {{- $what := printf "%s:%d (%s)" $host $port $key }}
  {{- $namespace := include "aiex.namespaceOf" (list $ $host) }}
  {{- if or (not $policy.enabled) (regexMatch `^(localhost|127\.[0-9.]+|\[::1\])$` $host) }}
  {{- else if le $port 0 }}
    {{- $warnings = append $warnings (printf "The chart cannot read the port of %s. Check that networkPolicy.egress allows it." $key) }}
  {{- else if include "aiex.allows" (dict "root" $ "host" $host "port" $port "namespace" $namespace) }}
  {{- else if or (not $may_open) (hasPrefix "[" $host) (include "aiex.inBlock" (list $host $link_local)) }}
    {{- $warnings = append $warnings (printf "No rule allows %s. Add one to networkPolicy.egress, unless another policy has it." $what) }}
  {{- else }}
    {{- $peers := list $anywhere }}
    {{- $extent := "on every address, since a policy cannot name a host" }}
    {{- if $namespace }}
      {{- $peers = list }}
      {{- $extent = printf "in the namespace %s. If the Service has another targetPort, add that to networkPolicy.egress" $namespace }}
    {{- else if include "aiex.ipNumber" $host }}
      {{- $peers = list (dict "ipBlock" (dict "cidr" (print $host "/32"))) }}
      {{- $extent = "on that address" }}
    {{- else if regexMatch `^[a-z0-9-]+\.[a-z0-9-]+$` $host }}
      {{- /* Either a domain or SERVICE.NAMESPACE. */}}
      {{- $namespace = splitList "." $host | last }}
    {{- end }}
    {{- with $namespace }}
      {{- $peers = append $peers (dict "namespaceSelector" (dict "matchLabels" (dict "kubernetes.io/metadata.name" .))) }}
    {{- end }}
    {{- $rules = append $rules (dict "to" $peers "ports" (list (dict "port" $port))) }}
    {{- $notes = append $notes (printf "The network policy opens the port of %s %s." $what $extent) }}
  {{- end }}
{{- end }}
{{- with and $policy.enabled (.Values.workers).enabled .Values.workers.networkPolicy }}
  {{- if .apiServerEgress }}
    {{- $rules = concat $rules .apiServerEgress }}
  {{- else if $may_open }}
    {{- $rules = append $rules (dict "to" (list $anywhere) "ports" (list (dict "port" 6443))) }}
    {{- $notes = append $notes "The network policy opens port 6443 on every address, for the API server. Narrow it with workers.networkPolicy.apiServerEgress." }}
  {{- else }}
    {{- $warnings = append $warnings "The nodes need the API server to start workers. Name it in workers.networkPolicy.apiServerEgress, unless another rule has it." }}
  {{- end }}
{{- end }}
{{- dict "rules" (uniq $rules) "notes" $notes "warnings" $warnings | toJson }}
{{- end }}

{{/* Takes the root and a host; empty unless that names a Service. */}}
{{- define "aiex.namespaceOf" }}
{{- $root := first . }}
{{- $host := last . | replace (print ".svc." $root.Values.clusterDomain) ".svc" }}
{{- if regexMatch `\.[a-z0-9-]+\.svc$` $host }}
  {{- splitList "." $host | initial | last }}
{{- else if regexMatch `^[a-z0-9-]+$` $host }}
  {{- $root.Release.Namespace }}
{{- end }}
{{- end }}

{{/* Not empty if a rule may allow the destination. Labels and the address of a host are unknown, and count as a match. */}}
{{- define "aiex.allows" }}
{{- range .root.Values.networkPolicy.egress }}
  {{- $has_port := not .ports }}
  {{- range .ports }}
    {{- $in_range := and (le (int .port) $.port) (le $.port (int (.endPort | default .port | default 65535))) }}
    {{- $is_named := and $.namespace (kindIs "string" .port) }}
    {{- $has_port = or $has_port (and (eq (.protocol | default "TCP") "TCP") (or $in_range $is_named)) }}
  {{- end }}
  {{- $has_peer := not .to }}
  {{- range .to }}
    {{- $has_peer = or $has_peer (include "aiex.selects" (list $ .)) }}
  {{- end }}
  {{- if and $has_port $has_peer }}true{{ end }}
{{- end }}
{{- end }}

{{/* Takes a destination and a peer of a rule. A block does not count for a Service: not every plugin applies it to pods. */}}
{{- define "aiex.selects" }}
{{- $to := first . }}
{{- $peer := last . }}
{{- if not $peer.ipBlock }}
  {{- $named := dig "namespaceSelector" "matchLabels" "kubernetes.io/metadata.name" $to.namespace $peer }}
  {{- $selected := ternary $named $to.root.Release.Namespace (hasKey $peer "namespaceSelector") }}
  {{- if and $selected (eq $selected ($to.namespace | default (splitList "." $to.host | rest | join "."))) }}true{{ end }}
{{- else if include "aiex.ipNumber" $to.host }}
  {{- $is_inside := include "aiex.inBlock" (list $to.host $peer.ipBlock.cidr) }}
  {{- range $peer.ipBlock.except }}
    {{- if include "aiex.inBlock" (list $to.host .) }}{{ $is_inside = "" }}{{ end }}
  {{- end }}
  {{- $is_inside }}
{{- else if and (not $to.namespace) (eq (hasPrefix "[" $to.host) (contains ":" $peer.ipBlock.cidr)) }}true
{{- end }}
{{- end }}

{{/* Takes a host and a CIDR; empty unless both are IPv4 and the block has the host. */}}
{{- define "aiex.inBlock" }}
{{- $host := include "aiex.ipNumber" (first .) }}
{{- $start := include "aiex.ipNumber" (dir (last .)) }}
{{- if and $host $start }}
  {{- $size := 1 }}
  {{- range untilStep (atoi (base (last .))) 32 1 }}{{ $size = mul $size 2 }}{{ end }}
  {{- if eq (div $host $size) (div $start $size) }}true{{ end }}
{{- end }}
{{- end }}

{{- define "aiex.ipNumber" }}
{{- if regexMatch `^[0-9]+(\.[0-9]+){3}$` . }}
  {{- $number := 0 }}
  {{- range splitList "." . }}{{ $number = add (mul $number 256) (atoi .) }}{{ end }}
  {{- $number }}
{{- end }}
{{- end }}
