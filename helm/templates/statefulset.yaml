{{- include "aiex.restoreEmptyKeys" . -}}
{{- if and (include "aiex.enabled" .) (not .Values.restore) }}
{{- $name := include "aiex.name" . }}
{{- $selector := include "aiex.selector" (list . "node") }}
{{- $domain := include "aiex.podDomain" . }}
{{- $tls := include "aiex.tlsSecret" . }}
{{- $rollout := .Values.rollout }}
{{- $has_workers := include "aiex.hasWorkers" . }}
{{- $settings := and $has_workers (include "aiex.workerFiles" .) | default .Values.config }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "aiex.metadata" (list . "") | nindent 2 }}
  annotations:
    aiex/may-shrink-to: {{ quote .Values.scaleGuard.mayShrinkTo }}
    aiex/chart: {{ quote .Chart.Name }}
    argocd.argoproj.io/sync-options: Prune=false
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-peers
  # No pod is ready without the others. Updates go one by one all the same.
  podManagementPolicy: Parallel
  minReadySeconds: {{ $rollout.minReadySeconds }}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: {{ .Values.storage.whenScaled }}}
  selector:
    matchLabels:
      {{- $selector | nindent 6 }}
  template:
    metadata:
      labels:
        {{- merge (fromYaml $selector) .Values.podLabels | toYaml | nindent 8 }}
      annotations:
        {{- merge (dict "checksum/config" (sha256sum $settings)) .Values.podAnnotations | toYaml | nindent 8 }}
    spec:
      {{- include "aiex.pod" . | nindent 6 }}
      {{- with include "aiex.serviceAccount" . }}
      serviceAccountName: {{ quote . }}
      {{- if $has_workers }}
      {{- /* Else Kubernetes fills in this alias, and keeps it when workers are turned off and the account is deleted. */}}
      serviceAccount: {{ quote . }}
      {{- end }}
      {{- end }}
      {{- with .Values.scheduling.affinity }}
      affinity: {{ toJson . }}
      {{- end }}
      terminationGracePeriodSeconds: {{ add $rollout.preStopSeconds $rollout.graceSeconds 12 }}
      topologySpreadConstraints:
        {{- range $key, $when := dict "topology.kubernetes.io/zone" .Values.scheduling.zones "kubernetes.io/hostname" .Values.scheduling.machines }}
        - topologyKey: {{ $key }}
          maxSkew: 1
          whenUnsatisfiable: {{ $when }}
          {{- if eq $when "DoNotSchedule" }}
          minDomains: {{ $.Values.scheduling.minDomains }}
          {{- end }}
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels:
              {{- $selector | nindent 14 }}
        {{- end }}
      {{- with .Values.extraInitContainers }}
      initContainers:
        {{- range . }}
        {{- $context := .securityContext | default (include "aiex.restricted" $ | fromYaml).securityContext }}
        - {{ set (deepCopy .) "securityContext" $context | toJson }}
        {{- end }}
      {{- end }}
      containers:
        - name: node
          {{- include "aiex.container" . | nindent 10 }}
          args: [--config, /etc/aiex/config/node.toml]
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: AIEX__NODE__CLIENT_ADVERTISE, value: "$(POD_NAME).{{ $domain }}:7400"}
            - {name: AIEX__NODE__PLANNED_NODES, value: {{ quote .Values.plannedReplicas }}}
            - {name: AIEX__NODE__SHUTDOWN_GRACE_MS, value: {{ mul $rollout.graceSeconds 1000 | quote }}}
            {{- with .Values.shardReplicas }}
            - {name: AIEX__CLUSTER__REPLICAS, value: {{ quote . }}}
            {{- end }}
            - {name: AIEX__CLUSTER__PEER_ADDRESS, value: "0.0.0.0:7401"}
            - {name: AIEX__CLUSTER__PEER_ADVERTISE, value: "$(POD_NAME).{{ $domain }}:7401"}
            - {name: AIEX__CLUSTER__GOSSIP_ADDRESS, value: "$(POD_IP):7402"}
            - {name: AIEX__CLUSTER__FOUNDER, value: "{{ $name }}-0.{{ $domain }}:7401"}
            - {name: AIEX__CLUSTER__JOIN, valueFrom: {configMapKeyRef: {name: {{ quote $name }}, key: members}}}
            - name: AIEX__CLUSTER__ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            - {name: AIEX__CLUSTER__SECRET, value: "file:/etc/aiex/secrets/cluster-secret"}
            - {name: AIEX__CLUSTER__MASTER_KEY, value: "file:/etc/aiex/secrets/master-key"}
            - {name: AIEX__CLUSTER__FIRST_TOKEN, value: "file:/etc/aiex/secrets/first-token"}
            {{- if $tls }}
            - {name: AIEX__NODE__TLS_CERTIFICATE, value: /etc/aiex/tls/tls.crt}
            - {name: AIEX__NODE__TLS_KEY, value: /etc/aiex/tls/tls.key}
            {{- end }}
            {{- range .Values.env }}
            - {{ toJson . }}
            {{- end }}
          {{- with .Values.envFrom }}
          envFrom: {{ toJson . }}
          {{- end }}
          ports:
            - {name: client, containerPort: 7400}
            - {name: peer, containerPort: 7401}
            - {name: gossip, containerPort: 7402, protocol: UDP}
            - {name: operations, containerPort: 7403}
          # /livez answers from the first moment, so a long start needs no probe of its own.
          livenessProbe: {httpGet: {path: /livez, port: operations}, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /readyz, port: operations}, timeoutSeconds: 3, periodSeconds: 1}
          lifecycle: {preStop: {sleep: {seconds: {{ $rollout.preStopSeconds }}}}}
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            - {name: config, mountPath: /etc/aiex/config}
            - {name: secrets, mountPath: /etc/aiex/secrets}
            {{- if $tls }}
            - {name: tls, mountPath: /etc/aiex/tls}
            {{- end }}
            {{- if $has_workers }}
            - {name: kubernetes-api, mountPath: /var/run/secrets/kubernetes.io/serviceaccount}
            {{- if or .Values.workers.forges .Values.workers.webhookSecret }}
            - {name: worker-secrets, mountPath: /etc/aiex/workers}
            {{- end }}
            {{- end }}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - {name: tmp, emptyDir: {sizeLimit: 256Mi}}
        - {name: config, configMap: {name: {{ quote $name }}}}
        - {name: secrets, secret: {secretName: {{ include "aiex.secret" . | quote }}}}
        {{- if $tls }}
        - {name: tls, secret: {secretName: {{ quote $tls }}}}
        {{- end }}
        {{- if $has_workers }}
        {{- include "aiex.launcherVolumes" . | nindent 8 }}
        {{- end }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        {{- include "aiex.claim" . | nindent 8 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "aiex.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: 1
  # A pod that is not ready may still hold one of the last two copies.
  unhealthyPodEvictionPolicy: IfHealthyBudget
  selector:
    matchLabels:
      {{- $selector | nindent 6 }}
{{- end }}
