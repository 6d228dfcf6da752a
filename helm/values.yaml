# Every key is checked by values.schema.json. The manual is docs/kubernetes.md.

# For the `condition` of a parent chart. false: no objects.
enabled: true
# Objects are named after the release. Choose another name before the first install: the disks carry it.
nameOverride: ""            # RELEASE-NAME
fullnameOverride: ""        # NAME

# Nodes of the cluster. To lower it, follow docs/runbooks/scale.md.
replicas: 3
# The size that the cluster may grow to; fixes the number of shards when it is founded or restored.
plannedReplicas: 3
# Copies of each shard, 3 or 5; five bear two failures. 0: as the cluster has it, which is 3 at first.
shardReplicas: 0

image:
  repository: localhost/aiex
  tag: ""                   # empty: the chart's appVersion
  digest: ""                # sha256:…, goes before the tag
  pullPolicy: IfNotPresent
  pullSecrets: []           # names of Secrets

# One Secret with the keys cluster-secret, master-key and first-token.
secrets:
  name: ""                  # empty: named like the other objects
  # Make it at the first install, and keep it from then on. Not for `helm template` and Argo CD, which cannot see
  # that it is there.
  create: false

# The node's settings as TOML: providers, routes, telemetry (docs/configuration.md). A change rolls the pods.
config: ""
# More variables for the nodes, as in a container's `env`: keys of providers from Secrets, a proxy.
env: []
envFrom: []
# For the nodes, as in a pod: a private CA, a file sink, the socket of a KMS plugin.
extraVolumes: []
extraVolumeMounts: []
extraInitContainers: []     # with `restartPolicy: Always`, a sidecar that starts before the node

# Of the nodes. Its token is mounted only with workers, for which an account is created unless one is named.
serviceAccount:
  create: false
  name: ""                  # empty: named like the other objects if created, else `default`
  annotations: {}

# Fields that replace the defaults of all pods but workers: the `restricted` profile, with user and group 65532.
# Choose the user before the first install: a node refuses key files of another user.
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

# An admission policy that refuses to scale pods away that still hold data. Installing it needs rights in the whole
# Kubernetes cluster.
scaleGuard:
  enabled: true
  mayShrinkTo: 0            # the new `replicas`, once the pods above are decommissioned

networkPolicy:
  enabled: true
  # Who may reach the client port beside the pods of this namespace, as in a NetworkPolicy's `from`.
  clients: []
  # Who may reach probes and metrics.
  monitoring:
    - namespaceSelector:
        matchLabels: {kubernetes.io/metadata.name: monitoring}
  # Where nodes and backups may connect beside DNS and each other, as in a NetworkPolicy's `egress`. While the list
  # has this rule, the chart also opens the addresses in `config` and `env`. Without it, the chart only warns.
  egress:
    - to: [{ipBlock: {cidr: 0.0.0.0/0, except: [169.254.0.0/16]}}]
      ports: [{port: 443}]

service:
  type: ClusterIP
  annotations: {}

# The way in from outside. Name the controller's pods in networkPolicy.clients.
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

# TLS on the nodes' own client port. Between nodes there is always TLS.
tls:
  secretName: ""            # tls.crt, tls.key and ca.crt; the certificate names SERVICE.NAMESPACE.svc
  issuer:                   # of cert-manager, which then makes that Secret
    name: ""
    kind: Issuer
    group: ""               # of an external issuer, such as awspca.cert-manager.io
  dnsNames: []              # more names for cert-manager

backup:
  # Where backups go, one of the two; neither: there are none.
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
  # When AiexBackupStale fires and a scheduled backup is stopped. 0: the alert waits for the longest interval between
  # backups plus two hours, at least three hours, and a backup may take three hours.
  alertAfterSeconds: 0

# The name of a backup, or `latest` of a claim: fills the first disk from it and starts no node
# (docs/runbooks/restore.md).
restore: ""

# A Job for each session that works in the background (docs/workers.md). A change of settings rolls the nodes.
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
  # A task takes the first that has its Elixir. Each key replaces that of poolDefaults; `postgres` field by field.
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
  # {url: https://github.com/acme, kind: github, tokenSecret: NAME}, and optionally apiUrl and teams. The Secret is in
  # the nodes' namespace and has the key `token`. Kinds: github, gitlab, gitea, forgejo.
  forges: []
  # The pods that fetch and push. Takes the keys of a pool but for sidecars; scheduling defaults to poolDefaults.
  forgePod:
    resources:
      requests: {cpu: 100m, memory: 128Mi}
      limits: {memory: 1Gi}
  webhookSecret: ""         # a Secret with the key `secret`, which signs webhooks: 24 or more bytes in base64
  networkPolicy:
    enabled: true           # false: project code can reach whatever the pod can
    # The nodes' way to the API server, as in a NetworkPolicy's `egress`. Empty: port 6443 is opened like port 443, if
    # networkPolicy.egress has its default rule.
    apiServerEgress: []
    # As networkPolicy.egress, for the forge pods and the addresses in `forges`.
    forgeEgress:
      - to: [{ipBlock: {cidr: 0.0.0.0/0, except: [169.254.0.0/16]}}]
        ports: [{port: 443}]

monitoring:
  enabled: false            # a PodMonitor and a PrometheusRule for the Prometheus operator
  labels: {}                # by which your Prometheus selects them
  runbookUrl: docs/runbooks/ # where your team reads the runbooks
  dashboards: true          # a ConfigMap for Grafana's sidecar
