# The defaults of charts 0.3.0 and 0.4.0, which their releases keep under `helm upgrade --reuse-values`.
enabled: true
nameOverride: ""            # RELEASE-NAME
fullnameOverride: ""        # NAME
replicas: 3
plannedReplicas: 3
image:
  repository: localhost/aiex
  tag: ""                   # empty: the chart's appVersion
  digest: ""                # sha256:…, goes before the tag
  pullPolicy: IfNotPresent
  pullSecrets: []           # names of Secrets
secrets:
  name: ""                  # empty: named like the other objects
  create: false
config: ""
env: []
envFrom: []
extraVolumes: []
extraVolumeMounts: []
extraInitContainers: []     # with `restartPolicy: Always`, a sidecar that starts before the node
serviceAccount:
  create: false
  name: ""                  # empty: named like the other objects if created, else `default`
  annotations: {}
podSecurityContext: {}
securityContext: {}
platformAssignsUser: false  # true: no default user, group or fsGroup, as OpenShift requires
storage:
  size: 10Gi                # of a new release; later see docs/runbooks/grow-disks.md
  className: ""             # empty: the default class
  whenScaled: Retain        # or Delete: the claim of a pod goes with it when the cluster shrinks
resources:
  requests: {cpu: 250m, memory: 512Mi}
  limits: {memory: 2Gi}
rollout:
  minReadySeconds: 10       # between a pod being ready and the next one going
  preStopSeconds: 3         # for load balancers to notice that a pod goes
  graceSeconds: 45          # for running answers to end
scheduling:
  zones: ScheduleAnyway     # or DoNotSchedule: never a zone with two pods more than another
  machines: DoNotSchedule   # the same for machines
  minDomains: 1             # 3: with DoNotSchedule, pods wait for three machines or zones, which an autoscaler adds
  nodeSelector: {}
  affinity: {}              # of the nodes only
  tolerations: []
  priorityClassName: ""
podLabels: {}
podAnnotations: {}
clusterDomain: cluster.local
scaleGuard:
  enabled: true
  mayShrinkTo: 0            # the new `replicas`, once the pods above are decommissioned
networkPolicy:
  enabled: true
  clients: []
  monitoring:
    - namespaceSelector:
        matchLabels: {kubernetes.io/metadata.name: monitoring}
  egress:
    - to: [{ipBlock: {cidr: 0.0.0.0/0, except: [169.254.0.0/16]}}]
      ports: [{port: 443}]
service:
  type: ClusterIP
  annotations: {}
expose:
  kind: None                # Ingress, HTTPRoute (all clients) or GRPCRoute (the aiex program only)
  host: ""
  className: ""             # Ingress
  tlsSecret: ""             # Ingress
  parentRefs: []            # routes: their Gateways
  backendCA:                # routes, with `tls`: makes a BackendTLSPolicy that trusts the key ca.crt of this object
    name: ""
    kind: ConfigMap         # or Secret, if your gateway supports it
  annotations: {}
tls:
  secretName: ""            # tls.crt, tls.key and ca.crt; the certificate names SERVICE.NAMESPACE.svc
  issuer:                   # of cert-manager, which then makes that Secret
    name: ""
    kind: Issuer
    group: ""               # of an external issuer, such as awspca.cert-manager.io
  dnsNames: []              # more names for cert-manager
backup:
  claim: ""                 # a PersistentVolumeClaim of yours
  bucket:
    path: ""                # BUCKET/FOLDER in any store that rclone knows
    secretName: ""          # its settings as variables RCLONE_CONFIG_STORE_…
    stagingSize: 10Gi       # a disk for one backup on its way
    image: rclone/rclone:1.73.3
    extraVolumes: []        # for rclone: a private CA, a file of credentials
    extraVolumeMounts: []
  serviceAccountName: default # for a cloud's workload identity, whose address needs a rule in networkPolicy.egress
  podLabels: {}             # these and the account also apply to a restore
  podAnnotations: {}
  schedule: "0 * * * *"
  everySeconds: 0           # claim: instead of the schedule, one pod that begins an increment this often
  keepDays: 7               # claim: the last three whole ones stay, and the first of each of so many days
  tokenSecret: ""           # a Secret with the key `token`, of an operator; empty: the first token
  alertAfterSeconds: 0
restore: ""
workers:
  enabled: false
  namespace: ""             # empty: NAME-workers. Never that of the nodes
  teamNamespaces: {}        # TEAM: NAMESPACE
  createNamespaces: true    # false: create them yourself, with pod-security.kubernetes.io/enforce=restricted
  runningMax: 4
  teamRunningMax: 4
  idleSeconds: 300          # an idle worker ends; the next call starts another
  startSeconds: 600         # a pod that is pending longer fails the turn
  silenceSeconds: 15        # a worker that is silent longer is replaced
  lifeSeconds: 21600        # and so is one of this age
  seedMebibytes: 2048       # of each node's disk, for builds that later workers start from
  image:                    # from packaging/Containerfile.worker
    repository: localhost/aiex-worker
    tag: ""
    digest: ""
    pullPolicy: IfNotPresent
    pullSecrets: []         # in each namespace of workers
  pools: [{name: default}]
  poolDefaults:
    image: ""               # REPOSITORY:TAG; empty: workers.image
    elixir: ""              # the image's, as "1.19.5": compared with a project's .tool-versions
    resources:
      requests: {cpu: "1", memory: 1Gi}
      limits: {memory: 4Gi}
    diskSize: 10Gi          # the limit of each emptyDir
    env: []                 # project code can read these, also those from Secrets
    postgres:               # a sidecar on localhost; the user postgres, with any password
      enabled: false
      port: 5432
      image: ""             # with sh, initdb, postgres and pg_isready on PATH; empty: the pool's
      runAsUser: 65532      # must be in the image's /etc/passwd
      resources:
        requests: {cpu: 100m, memory: 128Mi}
        limits: {memory: 1Gi}
    sidecars: []            # containers; the worker waits for their startupProbe
    extraVolumes: []
    extraVolumeMounts: []
    runtimeClassName: ""    # such as Kata; its kernel must have Landlock
    labels: {}              # of Jobs and pods, such as kueue.x-k8s.io/queue-name
    annotations: {}
    nodeSelector: {}
    affinity: {}
    tolerations: []
    priorityClassName: ""
  forges: []
  forgePod:
    resources:
      requests: {cpu: 100m, memory: 128Mi}
      limits: {memory: 1Gi}
  webhookSecret: ""         # a Secret with the key `secret`, which signs webhooks: 24 or more bytes in base64
  networkPolicy:
    enabled: true           # false: project code can reach whatever the pod can
    apiServerEgress: []
    forgeEgress:
      - to: [{ipBlock: {cidr: 0.0.0.0/0, except: [169.254.0.0/16]}}]
        ports: [{port: 443}]
monitoring:
  enabled: false            # a PodMonitor and a PrometheusRule for the Prometheus operator
  labels: {}                # by which your Prometheus selects them
  runbookUrl: docs/runbooks/ # where your team reads the runbooks
  dashboards: true          # a ConfigMap for Grafana's sidecar
