# Three RaftKv nodes, from Kubernetes 1.31 on. docs/operate/kubernetes.md explains the first start, upgrades and replacements.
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
  # A pod's name may not resolve yet when the pod starts, or still to its former address. :: includes IPv4.
  RAFTKV_ListenAddress: "::"
  RAFTKV_DataDirectory: /data/raftkv
  RAFTKV_CaFile: /tls/ca.crt
  RAFTKV_CertFile: /tls/node.crt
  RAFTKV_KeyFile: /tls/node.key
  RAFTKV_ClientCaFile: /tls/client-ca.crt
  RAFTKV_HttpPort: "9001"
  RAFTKV_HttpAddress: "::"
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
  # Run deploy/kubernetes/rollout after each change. RollingUpdate would stop a pod while another is down.
  updateStrategy:
    type: OnDelete
    # The null clears this field in a StatefulSet that has had RollingUpdate.
    rollingUpdate: null
  selector: { matchLabels: { app: raftkv } }
  template:
    metadata:
      labels: { app: raftkv }
    spec:
      terminationGracePeriodSeconds: 30
      # Otherwise a service named raftkv-... would add variables that look like options of a node.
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
              labelSelector: { matchLabels: { app: raftkv } }
      containers:
        - name: raftkv
          image: raftkv
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          command:
            - sh
            - -ec
            - |
              id=$(env | sed -n "s/^RAFTKV_Members__\([0-9]*\)=$POD\..*/\1/p")
              export RAFTKV_Id="${id:?no member in the ConfigMap raftkv has the address of $POD}"
              # Any node but the first three may have been added to a running cluster.
              case "$POD=$id" in
                raftkv-1=1 | raftkv-2=2 | raftkv-3=3) join= ;;
                *) join=--join ;;
              esac

              is_listed_as_founder() {
                all=$(env | sed -n 's/^RAFTKV_Members__[0-9]*=//p' | paste -s -d , -)
                if ! members=$(/app/RaftKv.Node client members --if-founders --timeout 40 --endpoints "$all" \
                  --cacert "$RAFTKV_CaFile" --cert "$RAFTKV_CertFile" --key "$RAFTKV_KeyFile"); then
                  echo "No leader says whether node $id is a founder. If the cluster has run, delete the ConfigMap" \
                    "raftkv-founding. If it is new, list all its ids there, as in FOUND=1,4,5." >&2
                  exit 1
                fi
                echo "$members" | grep -q "^$id "
              }

              is_founder() {
                case ",$FOUND," in
                  *",$id,"*) true ;;
                  ,yes,) [ -z "$join" ] || is_listed_as_founder ;;
                  *) false ;;
                esac
              }

              if { [ ! -e /data/raftkv ] || [ -e /data/raftkv/unfinished ]; } && is_founder; then
                /app/RaftKv.Node init
              fi
              exec /app/RaftKv.Node serve $join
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
            # The disruption budget counts ready pods, so only a voter is ready.
            httpGet: { path: "/readyz?voter=true", port: http }
            timeoutSeconds: 5
          resources:
            # Enough for 700,000 keys of 40 bytes with values of 200 bytes. See docs/operate/sizing.md.
            requests: { cpu: 500m, memory: 1Gi }
            limits: { memory: 1Gi }
      volumes:
        - name: tls
          secret: { secretName: raftkv-tls }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        # The default quota at 1 GiB of memory needs 3.6 GB: see "Choose the disk" in docs/operate/sizing.md.
        resources: { requests: { storage: 10Gi } }
