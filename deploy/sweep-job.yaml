# Runs a sweep on 20 pods at once. Write your registry for REGISTRY, also in the image below.
#
#   dotnet publish src/RaftKv.Sim -c Release -t:PublishContainer -p:ContainerRegistry=REGISTRY -p:ContainerRepository=raftkv-sim
#   kubectl apply -f deploy/sweep-job.yaml
#   kubectl get job raftkv-sweep --watch        # until it is Complete or Failed
#   kubectl logs -l job-name=raftkv-sweep --tail=1 --max-log-requests=20 |
#       dotnet run -c Release --project src/RaftKv.Sim -- merge -
#
# The last command prints the verdict and every failing seed. "replay SEED" repeats it on any machine.
apiVersion: batch/v1
kind: Job
metadata:
  name: raftkv-sweep
spec:
  completionMode: Indexed
  completions: 20
  parallelism: 20
  # A pod that finds a failure must not run again: it would find the same.
  backoffLimitPerIndex: 1
  podFailurePolicy:
    rules:
      - action: FailIndex
        onExitCodes:
          operator: In
          values: [1, 2, 3]
  template:
    spec:
      restartPolicy: Never
      securityContext: { runAsNonRoot: true, runAsUser: 1654, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: sweep
          image: REGISTRY/raftkv-sim
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          # The cluster gives each pod its own JOB_COMPLETION_INDEX, from 0 to 19.
          args: [sweep, --seeds, 1..1000000, --shard, $(JOB_COMPLETION_INDEX)/20, --reports, "0", --json]
          resources:
            requests: { cpu: "2", memory: 2Gi }
            limits: { memory: 4Gi }
