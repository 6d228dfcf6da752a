{{- include "aiex.restoreEmptyKeys" . -}}
{{- if include "aiex.enabled" . }}
# `helm test`: a project of one file is sent through the service and explained, which writes a session.
apiVersion: v1
kind: Pod
metadata:
  {{- include "aiex.metadata" (list . "-test") | nindent 2 }}
  annotations:
    helm.sh/hook: test
    aiex/source: |
      defmodule HelmTest.MixProject do
        use Mix.Project
        def project, do: [app: :helm_test]
      end
spec:
  {{- include "aiex.pod" . | nindent 2 }}
  restartPolicy: OnFailure
  activeDeadlineSeconds: 120
  containers:
    - name: explain
      args: [explain, code, mix.exs, --model=offline]
      workingDir: /tmp/helm_test
      {{- include "aiex.client" (list . "") | nindent 6 }}
        - {name: source, mountPath: /tmp/helm_test/mix.exs, subPath: mix.exs}
  volumes:
    {{- include "aiex.clientVolumes" . | nindent 4 }}
    - name: source
      downwardAPI: {items: [{path: mix.exs, fieldRef: {fieldPath: "metadata.annotations['aiex/source']"}}]}
{{- end }}
