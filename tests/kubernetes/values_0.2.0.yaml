# The defaults of chart 0.2.0, which its releases keep under `helm upgrade --reuse-values`.
replicas: 3
plannedReplicas: 3
image:
  repository: localhost/aiex
  tag: ''
  digest: ''
  pullPolicy: IfNotPresent
  pullSecrets: []
secrets: {name: '', create: false}
config: ''
env: []
storage: {size: 10Gi, className: '', whenScaled: Retain}
resources:
  requests: {cpu: 250m, memory: 512Mi}
  limits: {memory: 2Gi}
rollout: {minReadySeconds: 10, preStopSeconds: 3, graceSeconds: 45}
scheduling:
  zones: ScheduleAnyway
  machines: DoNotSchedule
  minDomains: 1
  nodeSelector: {}
  tolerations: []
  priorityClassName: ''
podLabels: {}
podAnnotations: {}
clusterDomain: cluster.local
scaleGuard: {enabled: true, mayShrinkTo: 0}
networkPolicy:
  enabled: true
  clients: []
  monitoring:
  - namespaceSelector:
      matchLabels: {kubernetes.io/metadata.name: monitoring}
  egress:
  - to:
    - ipBlock:
        cidr: 0.0.0.0/0
        except: [169.254.0.0/16]
    ports:
    - {port: 443}
service:
  type: ClusterIP
  annotations: {}
expose:
  kind: None
  host: ''
  className: ''
  tlsSecret: ''
  parentRefs: []
  annotations: {}
tls:
  secretName: ''
  issuer: {name: '', kind: Issuer}
  dnsNames: []
backup:
  claim: ''
  bucket: {path: '', secretName: '', stagingSize: 10Gi, image: 'rclone/rclone:1.73.3'}
  serviceAccountName: default
  schedule: 0 * * * *
  everySeconds: 0
  keepDays: 7
  tokenSecret: ''
  alertAfterSeconds: 10800
restore: ''
monitoring:
  enabled: false
  labels: {}
  runbookUrl: docs/runbooks/
  dashboards: true
