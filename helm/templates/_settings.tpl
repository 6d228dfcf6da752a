{{/* What the chart reads from the node's own settings. Whether they are valid is for the node to say. */}}

{{- define "aiex.readsToml" }}{{ if semverCompare ">=3.17.0-0" .Capabilities.HelmVersion.Version }}true{{ end }}{{ end }}

{{/* JSON: the strings of `config` and of AIEX__ variables, by keys such as llm.provider.0.base_url. */}}
{{- define "aiex.settings" }}
{{- $settings := dict }}
{{- if include "aiex.readsToml" . }}
  {{- /* Within `tpl`, since an older Helm cannot load a template that names fromToml. */}}
  {{- $config := tpl "{{ fromToml .Values.config | toJson }}" . | fromJson }}
  {{- with $config.Error }}{{ fail (print "config is not valid TOML: " .) }}{{ end }}
  {{- if and (.Values.workers).enabled (hasKey $config "workers") }}
    {{- fail "the chart writes [workers] itself: move these settings from config to the values under workers" }}
  {{- end }}
  {{- include "aiex.flatten" (dict "into" $settings "key" "" "value" $config) }}
{{- end }}
{{- if (.Values.workers).enabled }}
  {{- range $number, $forge := .Values.workers.forges }}
    {{- include "aiex.flatten" (dict "into" $settings "key" (print "workers.forge." $number) "value" (dict "url" .url "api_url" .apiUrl)) }}
  {{- end }}
{{- end }}
{{- range .Values.env }}
  {{- if hasPrefix "AIEX__" .name }}
    {{- $_ := set $settings (trimPrefix "AIEX__" .name | replace "__" "." | lower) (.value | default "") }}
  {{- end }}
{{- end }}
{{- toJson $settings }}
{{- end }}

{{- define "aiex.flatten" }}
{{- if kindIs "string" .value }}
  {{- $_ := set .into (trimPrefix "." .key) .value }}
{{- else if or (kindIs "map" .value) (kindIs "slice" .value) }}
  {{- range $key, $value := .value }}
    {{- include "aiex.flatten" (dict "into" $.into "key" (print $.key "." $key) "value" $value) }}
  {{- end }}
{{- end }}
{{- end }}

{{/* JSON: the addresses that nodes connect to directly, by the setting or variable that names each. */}}
{{- define "aiex.destinations" }}
{{- $found := dict }}
{{- $variables := dict }}
{{- range .Values.env }}
  {{- $_ := set $variables (upper .name) . }}
  {{- if and (regexMatch "^(HTTPS?|ALL)_PROXY$" (upper .name)) (or .value .valueFrom) }}
    {{- $_ := set $found (upper .name) (include "aiex.address" (.value | default "") | fromJson) }}
  {{- end }}
{{- end }}
{{- range $key, $value := include "aiex.settings" . | fromJson }}
  {{- if and (regexMatch `[._](url|endpoint|issuer|address)$` $key) (not (regexMatch `^(node|cluster)\.|\.headers\.` $key)) }}
    {{- $address := include "aiex.address" $value | fromJson }}
    {{- $has_proxy := or (hasKey $found "ALL_PROXY") (hasKey $found (print (upper $address.scheme) "_PROXY")) }}
    {{- /* Syslog and gRPC use no proxy. */}}
    {{- $is_direct := or (not $has_proxy) (not (hasPrefix "http" $address.scheme)) (hasPrefix "telemetry." $key) }}
    {{- range dig "NO_PROXY" "value" "" $variables | lower | nospace | splitList "," | compact }}
      {{- $is_below := hasSuffix (print "." (trimPrefix "." .)) (print "." $address.host) }}
      {{- $is_direct = or $is_direct (eq . "*") $is_below (include "aiex.inBlock" (list $address.host .)) }}
    {{- end }}
    {{- if $is_direct }}{{ $_ := set $found $key $address }}{{ end }}
  {{- end }}
{{- end }}
{{- toJson $found }}
{{- end }}

{{/* JSON: scheme, host and port of a URL or of host:port; port 0 if it is unknown. `urlParse` would fail on a
$(VARIABLE) and print the password with its error. */}}
{{- define "aiex.address" }}
{{- $text := trim . | lower }}
{{- $scheme := regexFind `^[a-z0-9+]+://` $text }}
{{- $authority := trimPrefix $scheme $text | regexFind `^[^/?#]*` | splitList "@" | last }}
{{- $written := regexFind `:[^:\]]*$` $authority }}
{{- $port := trimPrefix ":" $written | default (get (dict "http://" "80" "https://" "443") $scheme) | atoi }}
{{- $host := trimSuffix $written $authority | trimSuffix "." }}
{{- dict "scheme" (trimSuffix "://" $scheme) "host" $host "port" (ternary $port 0 (le $port 65535)) | toJson }}
{{- end }}
