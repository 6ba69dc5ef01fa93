# Three RaftKv nodes, from Kubernetes 1.31 on. docs/operate/kubernetes.md explains the first start, and how to replace a node.
# Their certificates are in the secret raftkv-tls.
apiVersion: v1
kind: ConfigMap
metadata:
  name: raftkv
data:
  # Each option of a node is a variable: see `RaftKv.Node serve --help`.
  RAFTKV_ClusterId: raftkv
  # A pod runs the node that has its address.
  RAFTKV_Members__1: raftkv-1.raftkv:7001
  RAFTKV_Members__2: raftkv-2.raftkv:7001
  RAFTKV_Members__3: raftkv-3.raftkv:7001
  # A pod's name may not resolve yet when the pod starts, or still to its former address.
  RAFTKV_ListenAddress: 0.0.0.0
  RAFTKV_DataDirectory: /data/raftkv
  RAFTKV_CaFile: /tls/ca.crt
  RAFTKV_CertFile: /tls/node.crt
  RAFTKV_KeyFile: /tls/node.key
  RAFTKV_ClientCaFile: /tls/client-ca.crt
  RAFTKV_HttpPort: "9001"
  RAFTKV_HttpAddress: 0.0.0.0
---
apiVersion: v1
kind: Service
metadata:
  name: raftkv
  labels: { app: raftkv }
spec:
  clusterIP: None
  # The nodes must find each other before they are ready.
  publishNotReadyAddresses: true
  selector: { app: raftkv }
  ports:
    - { name: raftkv, port: 7001 }
    - { name: http, port: 9001 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: raftkv
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: raftkv } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: raftkv
spec:
  serviceName: raftkv
  replicas: 3
  # The number of a pod is the id of its first node, and ids begin at 1.
  ordinals: { start: 1 }
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: raftkv } }
  template:
    metadata:
      labels: { app: raftkv }
    spec:
      terminationGracePeriodSeconds: 30
      # Otherwise a service named raftkv-... would add variables that look like options of a node.
      enableServiceLinks: false
      securityContext: { runAsNonRoot: true, runAsUser: 1654, fsGroup: 1654 }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: { matchLabels: { app: raftkv } }
      containers:
        - name: raftkv
          image: raftkv
          command:
            - sh
            - -ec
            - |
              id=$(env | sed -n "s/^RAFTKV_Members__\([0-9]*\)=$POD\..*/\1/p")
              export RAFTKV_Id="${id:?no member in the ConfigMap raftkv has the address of $POD}"
              # A node whose id is not the number of its pod replaces another.
              [ "$POD" = "raftkv-$id" ] || exec /app/RaftKv.Node serve --join
              if [ "$FOUND" = yes ] && { [ ! -e /data/raftkv ] || [ -e /data/raftkv/unfinished ]; }; then
                /app/RaftKv.Node init
              fi
              exec /app/RaftKv.Node serve
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            # For `kubectl exec POD -- /app/RaftKv.Node client`.
            - { name: RAFTKV_ENDPOINTS, value: "$(POD).raftkv:7001" }
            - { name: RAFTKV_CLUSTER_ID, value: $(RAFTKV_ClusterId) }
            - { name: RAFTKV_CACERT, value: $(RAFTKV_CaFile) }
            - { name: RAFTKV_CERT, value: $(RAFTKV_CertFile) }
            - { name: RAFTKV_KEY, value: $(RAFTKV_KeyFile) }
          envFrom:
            - configMapRef: { name: raftkv }
            # Create this ConfigMap by hand for the first start, and delete it afterwards. It must not be in this file:
            # after each `kubectl apply`, a pod that has lost its disk would start as if the cluster were new.
            - configMapRef: { name: raftkv-founding, optional: true }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tls, mountPath: /tls, readOnly: true }
          ports:
            - { name: raftkv, containerPort: 7001 }
            - { name: http, containerPort: 9001 }
          livenessProbe:
            httpGet: { path: /livez, port: http }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            timeoutSeconds: 5
          resources:
            requests: { cpu: 500m, memory: 1Gi }
            limits: { memory: 1Gi }
      volumes:
        - name: tls
          secret: { secretName: raftkv-tls }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
