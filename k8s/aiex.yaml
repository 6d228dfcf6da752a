# Rendered from helm/ by packaging/manifests. It needs a namespace and a Secret, both named aiex: docs/kubernetes.md.
---
# Source: aiex/templates/network-policy.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: "aiex"
  namespace: "aiex"
  labels:
    app.kubernetes.io/name: aiex
    app.kubernetes.io/instance: "aiex"
    app.kubernetes.io/version: "0.6.0"
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: aiex, app.kubernetes.io/instance: "aiex"}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{port: 7400}]
      from:
        - podSelector: {}
    - ports: [{port: 7401}, {port: 7402, protocol: UDP}]
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: aiex
              app.kubernetes.io/instance: "aiex"
              app.kubernetes.io/component: node
    - ports: [{port: 7403}]
      from: [{"namespaceSelector":{"matchLabels":{"kubernetes.io/metadata.name":"monitoring"}}}]
  egress:
    # Where DNS is differs from one Kubernetes to the next.
    - ports: [{port: 53, protocol: UDP}, {port: 53}]
    - to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: aiex
              app.kubernetes.io/instance: "aiex"
              app.kubernetes.io/component: node
    - {"ports":[{"port":443}],"to":[{"ipBlock":{"cidr":"0.0.0.0/0","except":["169.254.0.0/16"]}}]}
---
# Source: aiex/templates/statefulset.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "aiex"
  namespace: "aiex"
  labels:
    app.kubernetes.io/name: aiex
    app.kubernetes.io/instance: "aiex"
    app.kubernetes.io/version: "0.6.0"
spec:
  maxUnavailable: 1
  # A pod that is not ready may still hold one of the last two copies.
  unhealthyPodEvictionPolicy: IfHealthyBudget
  selector:
    matchLabels:
      app.kubernetes.io/name: aiex
      app.kubernetes.io/instance: "aiex"
      app.kubernetes.io/component: node
---
# Source: aiex/templates/configmap.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: "aiex"
  namespace: "aiex"
  labels:
    app.kubernetes.io/name: aiex
    app.kubernetes.io/instance: "aiex"
    app.kubernetes.io/version: "0.6.0"
  annotations:
    aiex/may-shrink-to: "0"
data:
  node.toml: ""
  # Every pod: the first one founds a cluster only when all of these have none. Kept apart from the pods' template, so
  # that scaling restarts nobody.
  members: >-
    ["aiex-0.aiex-peers.aiex.svc.cluster.local:7401"
    ,"aiex-1.aiex-peers.aiex.svc.cluster.local:7401"
    ,"aiex-2.aiex-peers.aiex.svc.cluster.local:7401"]
---
# Source: aiex/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "aiex"
  namespace: "aiex"
  labels:
    app.kubernetes.io/name: aiex
    app.kubernetes.io/instance: "aiex"
    app.kubernetes.io/version: "0.6.0"
  annotations: {}
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: aiex
    app.kubernetes.io/instance: "aiex"
    app.kubernetes.io/component: node
  ports:
    - {name: client, port: 7400, appProtocol: kubernetes.io/h2c}
---
# Source: aiex/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: "aiex-peers"
  namespace: "aiex"
  labels:
    app.kubernetes.io/name: aiex
    app.kubernetes.io/instance: "aiex"
    app.kubernetes.io/version: "0.6.0"
spec:
  clusterIP: None
  # Nodes must find each other to become ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: aiex
    app.kubernetes.io/instance: "aiex"
    app.kubernetes.io/component: node
  ports:
    - {name: peer, port: 7401}
---
# Source: aiex/templates/statefulset.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "aiex"
  namespace: "aiex"
  labels:
    app.kubernetes.io/name: aiex
    app.kubernetes.io/instance: "aiex"
    app.kubernetes.io/version: "0.6.0"
  annotations:
    aiex/may-shrink-to: "0"
    aiex/chart: "aiex"
    argocd.argoproj.io/sync-options: Prune=false
spec:
  replicas: 3
  serviceName: aiex-peers
  # No pod is ready without the others. Updates go one by one all the same.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels:
      app.kubernetes.io/name: aiex
      app.kubernetes.io/instance: "aiex"
      app.kubernetes.io/component: node
  template:
    metadata:
      labels:
        app.kubernetes.io/component: node
        app.kubernetes.io/instance: aiex
        app.kubernetes.io/name: aiex
      annotations:
        checksum/config: e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 60
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          minDomains: 1
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: aiex
              app.kubernetes.io/instance: "aiex"
              app.kubernetes.io/component: node
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: aiex
              app.kubernetes.io/instance: "aiex"
              app.kubernetes.io/component: node
      containers:
        - name: node
          image: "localhost/aiex:0.6.0"
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          terminationMessagePolicy: FallbackToLogsOnError
          args: [--config, /etc/aiex/config/node.toml]
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: AIEX__NODE__CLIENT_ADVERTISE, value: "$(POD_NAME).aiex-peers.aiex.svc.cluster.local:7400"}
            - {name: AIEX__NODE__PLANNED_NODES, value: "3"}
            - {name: AIEX__NODE__SHUTDOWN_GRACE_MS, value: "45000"}
            - {name: AIEX__CLUSTER__PEER_ADDRESS, value: "0.0.0.0:7401"}
            - {name: AIEX__CLUSTER__PEER_ADVERTISE, value: "$(POD_NAME).aiex-peers.aiex.svc.cluster.local:7401"}
            - {name: AIEX__CLUSTER__GOSSIP_ADDRESS, value: "$(POD_IP):7402"}
            - {name: AIEX__CLUSTER__FOUNDER, value: "aiex-0.aiex-peers.aiex.svc.cluster.local:7401"}
            - {name: AIEX__CLUSTER__JOIN, valueFrom: {configMapKeyRef: {name: "aiex", key: members}}}
            - name: AIEX__CLUSTER__ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            - {name: AIEX__CLUSTER__SECRET, value: "file:/etc/aiex/secrets/cluster-secret"}
            - {name: AIEX__CLUSTER__MASTER_KEY, value: "file:/etc/aiex/secrets/master-key"}
            - {name: AIEX__CLUSTER__FIRST_TOKEN, value: "file:/etc/aiex/secrets/first-token"}
          ports:
            - {name: client, containerPort: 7400}
            - {name: peer, containerPort: 7401}
            - {name: gossip, containerPort: 7402, protocol: UDP}
            - {name: operations, containerPort: 7403}
          # /livez answers from the first moment, so a long start needs no probe of its own.
          livenessProbe: {httpGet: {path: /livez, port: operations}, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /readyz, port: operations}, timeoutSeconds: 3, periodSeconds: 1}
          lifecycle: {preStop: {sleep: {seconds: 3}}}
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 250m
              memory: 512Mi
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            - {name: config, mountPath: /etc/aiex/config}
            - {name: secrets, mountPath: /etc/aiex/secrets}
      volumes:
        - {name: tmp, emptyDir: {sizeLimit: 256Mi}}
        - {name: config, configMap: {name: "aiex"}}
        - {name: secrets, secret: {secretName: "aiex"}}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        volumeMode: Filesystem
        resources: {requests: {storage: "10Gi"}}
---
# Source: aiex/templates/scale-guard.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: scale-guard.aiex.aiex
spec:
  failurePolicy: Fail
  matchConstraints:
    namespaceSelector:
      matchLabels: {kubernetes.io/metadata.name: "aiex"}
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [statefulsets, statefulsets/scale]
        resourceNames: ["aiex"]
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [configmaps]
        resourceNames: ["aiex"]
  variables:
    - {name: members, expression: "[oldObject, object].map(it, string(it.?data.?members.orValue('')).findAll(':7401').size())"}
    - {name: before, expression: "oldObject.?spec.?replicas.orValue(0)"}
    - {name: after, expression: "object.?spec.?replicas.orValue(0)"}
    - {name: allowed, expression: "object.metadata.?annotations[?'aiex/may-shrink-to'].orValue('')"}
  validations:
    # The first pod would found a cluster without asking those that are left out.
    - expression: "variables.members[1] >= variables.members[0] || variables.allowed == string(variables.members[1])"
      message: "these pods hold data: fewer members need scaleGuard.mayShrinkTo (docs/runbooks/scale.md)"
    # `kubectl scale` and autoscalers would leave the list of members behind.
    - expression: "request.kind.kind != 'Scale' || variables.after == variables.before"
      message: "these pods hold data: change `replicas` of the chart instead (docs/runbooks/scale.md)"
    # A decommissioned pod is not ready, so an annotation that was left from last time is not enough.
    - expression: >-
        variables.after >= variables.before || variables.after > 0 && variables.allowed == string(variables.after)
        && oldObject.?status.?readyReplicas.orValue(0) == variables.after
      message: >-
        these pods hold data: decommission the highest with --wait, see that all others are ready, and set
        scaleGuard.mayShrinkTo (docs/runbooks/scale.md)
---
# Source: aiex/templates/scale-guard.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: scale-guard.aiex.aiex
spec:
  policyName: scale-guard.aiex.aiex
  validationActions: [Deny]
