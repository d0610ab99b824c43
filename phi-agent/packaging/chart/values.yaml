# The image that phi-agent/packaging/image has built, such as registry.example/phi:0.16.0. Required.
image: ""
imagePullSecrets: []

# A Secret with files named *.key. Without one, the chart makes a key and keeps it.
# Tools that only render the chart, such as Argo CD, need this. They would make a new key each time.
existingSecret: ""

# The Nodes that run an agent. The controller counts only these. Fargate and virtual-kubelet Nodes
# are always left out. If the image lacks the architecture of some Nodes, add kubernetes.io/arch.
nodeSelector:
  kubernetes.io/os: linux

# Whether the first address of each Node is IPv6.
ipv6: false

# On Nodes that enforce SELinux, the pods need a type that may use host folders: { type: spc_t }.
seLinuxOptions: {}

# A ResourceQuota for the two priority classes. Without one, GKE admits them only in kube-system.
priorityQuota: true

agent:
  # Both ports are opened on the host. Allow UDP and TCP between Nodes for the first.
  port: 16180
  metricsPort: 16181
  # How long a stopped agent may take to return. A host that shuts down is hidden for as long.
  awayOnStop: 15s
  # How many agents a rollout stops at a time. Kubernetes rounds up, and counts dead Nodes, too.
  maxUnavailable: 25%
  # More flags of `phi run`, such as --profile=wan.
  extraArgs: []
  priorityClassName: system-node-critical
  # There is no CPU limit, because throttling delays heartbeats. The memory is for 5,000 Nodes.
  resources:
    requests: { cpu: 10m, memory: 32Mi }
    limits: { memory: 128Mi }

controller:
  enabled: true
  # Each replica needs a Node of its own.
  replicas: 2
  # For metrics and the readiness probe. It is opened on the host.
  metricsPort: 16182
  # Experimental: mark the pods of a dead Node as not ready, in namespaces with the label
  # phi/mark-pods=true. Without this, the controller has no access to pods.
  markPods: false
  # Only log. The controller then has no right to write.
  dryRun: false
  priorityClassName: system-cluster-critical
  tolerations: []
  # The memory is for 5,000 Nodes.
  resources:
    requests: { cpu: 10m, memory: 96Mi }
    limits: { memory: 256Mi }

# PodMonitors and a PrometheusRule, for the Prometheus Operator.
prometheus:
  enabled: false
  labels: {}
  # How long a member must be down for an alert. This covers a slow image pull during a rollout.
  downFor: 2m
