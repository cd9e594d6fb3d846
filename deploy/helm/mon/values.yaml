image:
  repository: mon # built by deploy/container
  tag: "" # the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: []

# Brokers. To remove one, first run `monctl cluster leave mon-3`.
replicas: 3

# Lets mon add and remove brokers by load: then the chart never sets the number of replicas. After the first installation
# run `kubectl scale statefulset mon --replicas=3`. Limits and targets are keys of `config.scaling`.
autoscaling:
  enabled: false

# Secret with ca.pem, ca.key and admin.token, as `monctl tls init` makes them.
secretName: mon

# Further names of the brokers in their certificates: of a load balancer or an Ingress.
hostNames: []

# Settings of the brokers: all keys of docs/configuration.md, nested.
config: {}

# Further environment of the brokers, such as MON_STORE_REDIS_PASSWORD from a Secret.
env: []

# Further volumes of the brokers, and where they are mounted: for example a ConfigMap with rule files or templates.
extraVolumes: []
extraVolumeMounts: []

persistence:
  size: 20Gi
  storageClassName: "" # the cluster's default
  whenScaled: Retain # of the volumes of removed brokers; Delete only with autoscaling, which copies their data first

service:
  type: ClusterIP
  annotations: {}

resources:
  requests:
    cpu: 500m
    memory: 512Mi
  limits:
    memory: 1Gi

podAnnotations: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""

# An agent on each node, which reports it.
agent:
  enabled: true
  secretName: mon-agent # has ca.pem, agent.pem and agent.key, as `monctl tls issue agent '*'` makes them
  interval: 15s
  resources:
    requests:
      cpu: 10m
      memory: 80Mi
    limits:
      memory: 256Mi
  tolerations:
    - operator: Exists
