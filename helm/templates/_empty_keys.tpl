{{/* Helm deletes a key that has nothing below it. Every template begins with this, which gives it its empty default. */}}
{{- define "aiex.restoreEmptyKeys" -}}
{{- include "aiex.addMissing" (list .Values (include "aiex.emptyDefaults" . | fromYaml)) -}}
{{- end -}}

{{- define "aiex.addMissing" -}}
{{- $values := first . -}}
{{- range $key, $default := last . -}}
{{- if not $default -}}
{{- if not (index $values $key) }}{{ $_ := set $values $key $default }}{{ end -}}
{{- else if index $values $key -}}
{{- include "aiex.addMissing" (list (index $values $key) $default) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Those of values.yaml, which a template cannot read. */}}
{{- define "aiex.emptyDefaults" -}}
nameOverride: ''
fullnameOverride: ''
image: {tag: '', digest: '', pullSecrets: []}
secrets: {name: ''}
config: ''
env: []
envFrom: []
extraVolumes: []
extraVolumeMounts: []
extraInitContainers: []
serviceAccount: {name: '', annotations: {}}
podSecurityContext: {}
securityContext: {}
storage: {className: ''}
scheduling: {nodeSelector: {}, affinity: {}, tolerations: [], priorityClassName: ''}
podLabels: {}
podAnnotations: {}
networkPolicy: {clients: []}
service: {annotations: {}}
expose: {host: '', className: '', tlsSecret: '', parentRefs: [], backendCA: {name: ''}, annotations: {}}
tls: {secretName: '', issuer: {name: '', group: ''}, dnsNames: []}
backup: {claim: '', bucket: {path: '', secretName: '', extraVolumes: [], extraVolumeMounts: []}, podLabels: {}, podAnnotations: {},
  tokenSecret: ''}
restore: ''
workers: {namespace: '', teamNamespaces: {}, image: {tag: '', digest: '', pullSecrets: []}, poolDefaults: {image: '', elixir: '',
    env: [], postgres: {image: ''}, sidecars: [], extraVolumes: [], extraVolumeMounts: [], runtimeClassName: '',
    labels: {}, annotations: {}, nodeSelector: {}, affinity: {}, tolerations: [], priorityClassName: ''}, forges: [],
  webhookSecret: '', networkPolicy: {apiServerEgress: []}}
monitoring: {labels: {}}
{{- end -}}
