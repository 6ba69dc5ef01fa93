# Three servers of the job queue, from Kubernetes 1.31 on. The settings are the same at every start.
# docs/classes/repair.md explains how to replace a server that has lost its volume.
apiVersion: v1
kind: Service
metadata:
  name: jobs
spec:
  selector: { app: jobs }
  ports:
    - { name: http, port: 80, targetPort: http }
---
apiVersion: v1
kind: Service
metadata:
  name: jobs-members
spec:
  clusterIP: None
  # The servers must find each other before they are ready.
  publishNotReadyAddresses: true
  selector: { app: jobs }
  ports:
    - { name: raftkv, port: 7001 }
---
# The servers use no TLS, so only they and an operator's pod may reach their port. This needs a network plugin that
# enforces policies. Without one, every pod can call every method.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: jobs
spec:
  podSelector: { matchLabels: { app: jobs } }
  ingress:
    - ports: [{ port: http }]
    - ports: [{ port: raftkv }]
      from:
        - podSelector: { matchLabels: { app: jobs } }
        - podSelector: { matchLabels: { app: jobs-operator } }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: jobs
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: jobs } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: jobs
spec:
  serviceName: jobs-members
  replicas: 3
  # The number of a pod is its Id, and ids begin at 1.
  ordinals: { start: 1 }
  # No server is ready before a majority runs.
  podManagementPolicy: Parallel
  # Run deploy/kubernetes/rollout after each change. RollingUpdate would stop a pod while another is down.
  updateStrategy:
    type: OnDelete
    # The null clears this field in a StatefulSet that has had RollingUpdate.
    rollingUpdate: null
  selector: { matchLabels: { app: jobs } }
  template:
    metadata:
      labels: { app: jobs }
    spec:
      enableServiceLinks: false
      securityContext:
        { runAsNonRoot: true, runAsUser: 1654, fsGroup: 1654, seccompProfile: { type: RuntimeDefault } }
      # A .NET program that crashes as process 1 can hang instead of ending.
      shareProcessNamespace: true
      # A machine with two voters would take the majority with it. Remove this only for a trial.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: { matchLabels: { app: jobs } }
      containers:
        - name: jobs
          image: jobs
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          env:
            - name: Jobs__Id
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" } }
            - { name: Jobs__Start, value: Auto }
            - { name: Jobs__Members__1, value: "jobs-1.jobs-members:7001" }
            - { name: Jobs__Members__2, value: "jobs-2.jobs-members:7001" }
            - { name: Jobs__Members__3, value: "jobs-3.jobs-members:7001" }
            # A pod's name may not resolve yet when the pod starts, or still to its former address. :: includes IPv4.
            - { name: Jobs__ListenAddress, value: "[::]:7001" }
            - { name: Jobs__AllowPlaintext, value: "true" }
            - { name: Jobs__DataDirectory, value: /data/jobs }
          volumeMounts:
            - { name: data, mountPath: /data }
          ports:
            - { name: raftkv, containerPort: 7001 }
            - { name: http, containerPort: 8080 }
          # There is no probe of liveness on /health: a restart does not help a server that lacks a majority.
          readinessProbe:
            # The disruption budget counts ready pods, so only a voter is ready.
            httpGet: { path: /ready, port: http }
            timeoutSeconds: 5
          resources:
            requests: { cpu: 500m, memory: 1Gi }
            limits: { memory: 1Gi }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
