# docs/operating/kubernetes.md explains the tasks. All objects are named after the release.

image:
  repository: localhost/tierkv # deploy/package builds the image; push it to your registry
  tag: "" # If empty, the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: [] # Such as [{name: registry}]

replicas: 3 # Voters: 3, 5 or 7
observers: 0 # Read replicas without a vote: 0 to 25
leaderPriorities: [] # The leader-priority of each voter from pod 0 on, such as [2, 1]. Further pods have 0

# The claims of each pod. An empty class means the default class. Kubernetes forbids later changes.
storage:
  data: {class: "", size: 16Gi} # SSD: the log, the index, and values up to the setting warm-bytes
  cold: # Hard disk: all other values, and the history
    enabled: true # If false, each pod has one volume: data holds these too, and needs the room
    class: ""
    size: 64Gi

# Any of docs/reference/settings.md, such as "warm-bytes: 8GiB". A change restarts the pods one at a time.
settings: {}

tls:
  enabled: true # If false, there is no administrator either: every pod may read and change everything
  days: 730 # Lifetime of the certificates of the nodes and of root. The CA has ten years
  extraHosts: [] # More DNS names by which clients reach the nodes
  # Your own Secrets with tls.crt, tls.key and ca.crt. Required with `helm template` and Argo CD.
  nodeSecret: ""
  adminSecret: ""

backup:
  schedule: "" # Such as "0 3 * * *". If empty, there are no backups
  keep: 7
  history: true # If false, the files are smaller, but a restored cluster cannot roll back
  volume: {} # Any volume source, such as {persistentVolumeClaim: {claimName: backups}}

restore:
  file: "" # A backup in the volume, from which a cluster with empty claims starts
  volume: {} # If empty, backup.volume. All voters mount it

recover:
  pod: "" # Such as kv-0. Only this pod runs, and forms a new cluster from its claims, as after restoring snapshots

preflight: # Checks before an installation or upgrade. Turn one off with --set, and note that --reuse-values keeps it off
  cluster: true # Refuses an upgrade that would cost the quorum, or that switches TLS on or off
  backup: true # Reads all of restore.file, and refuses a missing or damaged one

service:
  type: ClusterIP
  labels: {}
  annotations: {}
podServices: false # If true, each voter has a Service for Raft, and restarts sooner. Only for a new installation
clusterDomain: cluster.local

serviceMonitor: # For the Prometheus operator
  enabled: false
  labels: {} # Those that your Prometheus selects, such as {release: kube-prometheus-stack}

# For voters and observers. A node sizes its hot tier from the memory limit.
resources:
  requests: {cpu: 100m, memory: 1Gi}
  limits: {memory: 1Gi}
shareMachines: false # If true, several voters may run on one machine, whose loss can then lose data. Only for tests
affinity: {} # A podAntiAffinity here replaces the chart's: a machine for each voter, and different zones if possible
topologySpreadConstraints: [] # Without a labelSelector, a constraint counts the pods of the same StatefulSet
podAnnotations: {}
initContainers: []
extraEnv: [] # Such as [{name: https_proxy, value: "http://proxy:3128"}]
extraVolumes: [] # Such as [{name: audit, emptyDir: {}}]
extraVolumeMounts: [] # Such as [{name: audit, mountPath: /audit}]

# For the jobs that check the settings, add the administrator and make backups.
jobResources:
  requests: {cpu: 50m, memory: 64Mi}
  limits: {memory: 256Mi}
jobAnnotations: {} # Of their pods

# For all objects and pods, but not the claims.
commonLabels: {}
commonAnnotations: {}

# For all pods.
podLabels: {}
serviceAccount: # TierKV needs no rights in Kubernetes, so no token is mounted
  create: false # If true, the job that checks the settings keeps the default account: it runs before this one exists
  name: "" # If empty, the release's name with create, else the default account
  annotations: {}
serviceAccountName: "" # Short for serviceAccount.name
nodeSelector: {}
tolerations: []
priorityClassName: ""
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
