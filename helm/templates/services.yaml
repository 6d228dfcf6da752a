{{- include "aiex.restoreEmptyKeys" . -}}
{{- if include "aiex.enabled" . }}
apiVersion: v1
kind: Service
metadata:
  {{- include "aiex.metadata" (list . "") | nindent 2 }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "aiex.selector" (list . "node") | nindent 4 }}
  ports:
    - {name: client, port: 7400, appProtocol: {{ if include "aiex.tlsSecret" . }}https{{ else }}kubernetes.io/h2c{{ end }}}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "aiex.metadata" (list . "-peers") | nindent 2 }}
spec:
  clusterIP: None
  # Nodes must find each other to become ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "aiex.selector" (list . "node") | nindent 4 }}
  ports:
    - {name: peer, port: 7401}
{{- end }}
