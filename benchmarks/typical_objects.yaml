# Objects for the benchmark of Metacontroller's memory. Each copy replaces "00000000" with its own number.
apiVersion: v1
kind: Pod
metadata:
  name: checkout-7d9f8b6c5d-00000000
  generateName: checkout-7d9f8b6c5d-
  namespace: default
  labels:
    app.kubernetes.io/name: checkout
    app.kubernetes.io/instance: checkout-production
    app.kubernetes.io/version: 2.41.0
    app.kubernetes.io/managed-by: Helm
    pod-template-hash: 7d9f8b6c5d
    team: payments
  annotations:
    checksum/config: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08
    prometheus.io/scrape: "true"
    prometheus.io/port: "9090"
  ownerReferences:
    - {apiVersion: apps/v1, kind: ReplicaSet, name: checkout-7d9f8b6c5d, uid: 5b1f0c3e-7a42-4c1d-9e55-0d8f3a6b2c71, controller: true, blockOwnerDeletion: true}
spec:
  nodeName: ip-10-0-12-34.eu-west-1.compute.internal
  securityContext: {runAsNonRoot: true, runAsUser: 10001, fsGroup: 10001}
  topologySpreadConstraints:
    - maxSkew: 1
      topologyKey: topology.kubernetes.io/zone
      whenUnsatisfiable: ScheduleAnyway
      labelSelector: {matchLabels: {app.kubernetes.io/name: checkout}}
  containers:
    - name: checkout
      image: registry.example.com/payments/checkout:2.41.0
      args: [--config=/etc/checkout/config.yaml]
      ports: [{name: http, containerPort: 8080}, {name: metrics, containerPort: 9090}]
      env:
        - {name: LOG_LEVEL, value: info}
        - {name: AWS_REGION, value: eu-west-1}
        - {name: DATABASE_HOST, value: checkout.db.example.internal}
        - {name: DATABASE_PASSWORD, valueFrom: {secretKeyRef: {name: checkout, key: password}}}
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
      resources: {requests: {cpu: 250m, memory: 512Mi}, limits: {memory: 512Mi}}
      readinessProbe: {httpGet: {path: /readyz, port: http}}
      livenessProbe: {httpGet: {path: /healthz, port: http}}
      securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
      volumeMounts: [{name: config, mountPath: /etc/checkout}]
  volumes: [{name: config, configMap: {name: checkout}}]
status:
  phase: Running
  hostIP: 10.0.12.34
  hostIPs: [{ip: 10.0.12.34}]
  podIP: 10.0.13.57
  podIPs: [{ip: 10.0.13.57}]
  startTime: &time "2026-01-05T10:00:00Z"
  conditions:
    - {type: PodReadyToStartContainers, status: "True", lastTransitionTime: *time}
    - {type: Initialized, status: "True", lastTransitionTime: *time}
    - {type: Ready, status: "True", lastTransitionTime: *time}
    - {type: ContainersReady, status: "True", lastTransitionTime: *time}
    - {type: PodScheduled, status: "True", lastTransitionTime: *time}
  containerStatuses:
    - name: checkout
      ready: true
      started: true
      restartCount: 0
      state: {running: {startedAt: *time}}
      image: registry.example.com/payments/checkout:2.41.0
      imageID: registry.example.com/payments/checkout@sha256:2c26b46b68ffc68ff99b453c1d30413413422d706483bfa0f98a5e886266e7ae
      containerID: containerd://fcde2b2edba56bf408601fb721fe9b5c338d10ee429ea04fae5511b68fbf8fb9
      allocatedResources: {cpu: 250m, memory: 512Mi}
      resources: {requests: {cpu: 250m, memory: 512Mi}, limits: {memory: 512Mi}}
      volumeMounts: [{name: config, mountPath: /etc/checkout}]
---
apiVersion: v1
kind: Node
metadata:
  name: ip-00000000.eu-west-1.compute.internal
  labels:
    karpenter.sh/nodepool: general
    karpenter.sh/capacity-type: on-demand
    karpenter.sh/initialized: "true"
    karpenter.sh/registered: "true"
    karpenter.k8s.aws/ec2nodeclass: default
    karpenter.k8s.aws/instance-category: m
    karpenter.k8s.aws/instance-cpu: "8"
    karpenter.k8s.aws/instance-cpu-manufacturer: intel
    karpenter.k8s.aws/instance-family: m6i
    karpenter.k8s.aws/instance-generation: "6"
    karpenter.k8s.aws/instance-hypervisor: nitro
    karpenter.k8s.aws/instance-memory: "32768"
    karpenter.k8s.aws/instance-size: 2xlarge
    kubernetes.io/arch: amd64
    kubernetes.io/os: linux
    node.kubernetes.io/instance-type: m6i.2xlarge
    topology.kubernetes.io/region: eu-west-1
    topology.kubernetes.io/zone: eu-west-1a
  annotations:
    karpenter.sh/nodepool-hash: "6821555240594823858"
    karpenter.sh/nodepool-hash-version: v3
  finalizers: [karpenter.sh/termination]
spec: {providerID: "aws:///eu-west-1a/i-0abcdef0100000000"}
status:
  capacity: &capacity {cpu: "8", memory: 32386400Ki, pods: "58", ephemeral-storage: 104779756Ki}
  allocatable: *capacity
  addresses: [{type: InternalIP, address: 10.0.12.34}, {type: Hostname, address: ip-00000000.eu-west-1.compute.internal}]
  conditions:
    - {type: MemoryPressure, status: "False", reason: KubeletHasSufficientMemory, lastTransitionTime: &time "2026-01-05T10:00:00Z", lastHeartbeatTime: *time}
    - {type: DiskPressure, status: "False", reason: KubeletHasNoDiskPressure, lastTransitionTime: *time, lastHeartbeatTime: *time}
    - {type: PIDPressure, status: "False", reason: KubeletHasSufficientPID, lastTransitionTime: *time, lastHeartbeatTime: *time}
    - {type: Ready, status: "True", reason: KubeletReady, lastTransitionTime: *time, lastHeartbeatTime: *time}
  nodeInfo: {architecture: amd64, operatingSystem: linux, kubeletVersion: v1.36.3, kernelVersion: 6.12.40, containerRuntimeVersion: "containerd://2.1.4"}
  images:
    - &image
      names:
        - registry.example.com/payments/checkout@sha256:2c26b46b68ffc68ff99b453c1d30413413422d706483bfa0f98a5e886266e7ae
        - registry.example.com/payments/checkout:2.41.0
      sizeBytes: 104857600
    - *image
    - *image
    - *image
    - *image
    - *image
    - *image
    - *image
    - *image
    - *image
    - *image
    - *image
    - *image
    - *image
    - *image
    - *image
    - *image
    - *image
    - *image
    - *image
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata:
  name: general-00000000
  labels:
    karpenter.sh/nodepool: general
    karpenter.sh/capacity-type: on-demand
    karpenter.k8s.aws/ec2nodeclass: default
    karpenter.k8s.aws/instance-category: m
    karpenter.k8s.aws/instance-cpu: "8"
    karpenter.k8s.aws/instance-family: m6i
    karpenter.k8s.aws/instance-generation: "6"
    karpenter.k8s.aws/instance-memory: "32768"
    karpenter.k8s.aws/instance-size: 2xlarge
    kubernetes.io/arch: amd64
    kubernetes.io/os: linux
    node.kubernetes.io/instance-type: m6i.2xlarge
    topology.kubernetes.io/region: eu-west-1
    topology.kubernetes.io/zone: eu-west-1a
  annotations:
    karpenter.sh/nodepool-hash: "6821555240594823858"
    karpenter.sh/nodepool-hash-version: v3
  finalizers: [karpenter.sh/termination]
spec:
  expireAfter: Never
  nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}
  resources: {requests: {cpu: 6500m, memory: 20Gi, pods: "30"}}
  requirements:
    - {key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}
    - {key: kubernetes.io/arch, operator: In, values: [amd64]}
    - {key: topology.kubernetes.io/zone, operator: In, values: [eu-west-1a, eu-west-1b, eu-west-1c]}
    - {key: node.kubernetes.io/instance-type, operator: In, values: [m5.2xlarge, m6a.2xlarge, m6i.2xlarge, m7a.2xlarge, m7i.2xlarge, r6i.2xlarge]}
status:
  nodeName: ip-00000000.eu-west-1.compute.internal
  providerID: "aws:///eu-west-1a/i-0abcdef0100000000"
  imageID: ami-0123456789abcdef0
  capacity: &capacity {cpu: "8", memory: 32386400Ki, pods: "58", ephemeral-storage: 104779756Ki}
  allocatable: *capacity
  conditions:
    - {type: Launched, status: "True", reason: Launched, message: "", lastTransitionTime: &time "2026-01-05T10:00:00Z"}
    - {type: Registered, status: "True", reason: Registered, message: "", lastTransitionTime: *time}
    - {type: Initialized, status: "True", reason: Initialized, message: "", lastTransitionTime: *time}
    - {type: Ready, status: "True", reason: Ready, message: "", lastTransitionTime: *time}
