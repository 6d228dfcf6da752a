{{- include "aiex.restoreEmptyKeys" . -}}
{{- if and (include "aiex.enabled" .) .Values.networkPolicy.enabled }}
{{- $name := include "aiex.name" . }}
{{- $nodes := include "aiex.selector" (list . "node") }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "aiex.metadata" (list . "") | nindent 2 }}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: aiex, app.kubernetes.io/instance: {{ quote $name }}}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{port: 7400}]
      from:
        - podSelector: {}
        {{- range .Values.networkPolicy.clients }}
        - {{ toJson . }}
        {{- end }}
        {{- if include "aiex.hasWorkers" . }}
        {{- range include "aiex.workerNamespaces" . | fromJsonArray }}
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: {{ quote . }}}
          podSelector:
            matchLabels: {app.kubernetes.io/name: aiex, app.kubernetes.io/instance: {{ quote $name }}}
        {{- end }}
        {{- end }}
    - ports: [{port: 7401}, {port: 7402, protocol: UDP}]
      from:
        - podSelector:
            matchLabels:
              {{- $nodes | nindent 14 }}
    {{- with .Values.networkPolicy.monitoring }}
    - ports: [{port: 7403}]
      from: {{ toJson . }}
    {{- end }}
  egress:
    # Where DNS is differs from one Kubernetes to the next.
    - ports: [{port: 53, protocol: UDP}, {port: 53}]
    - to:
        - podSelector:
            matchLabels:
              {{- $nodes | nindent 14 }}
    {{- range concat .Values.networkPolicy.egress (include "aiex.egress" . | fromJson).rules }}
    - {{ toJson . }}
    {{- end }}
{{- end }}
