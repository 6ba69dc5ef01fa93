# A backup of the cluster every night. The 14 newest stay in a volume of their own. The client's certificate is in the
# secret raftkv-client-tls.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: raftkv-backup
spec:
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: 10Gi } }
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: raftkv-backup
spec:
  schedule: "17 3 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # Otherwise a pod that stays Pending would block all later backups.
      activeDeadlineSeconds: 21600
      template:
        spec:
          restartPolicy: OnFailure
          securityContext:
            { runAsNonRoot: true, runAsUser: 1654, fsGroup: 1654, seccompProfile: { type: RuntimeDefault } }
          containers:
            - name: backup
              image: raftkv
              securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
              args: [snapshot, save, /backup, --keep, "14"]
              env:
                - { name: RAFTKV_ENDPOINTS, value: "raftkv-1.raftkv:7001,raftkv-2.raftkv:7001,raftkv-3.raftkv:7001" }
                - { name: RAFTKV_CLUSTER_ID, value: raftkv }
                - { name: RAFTKV_CACERT, value: /tls/ca.crt }
                - { name: RAFTKV_CERT, value: /tls/client.crt }
                - { name: RAFTKV_KEY, value: /tls/client.key }
              volumeMounts:
                - { name: backup, mountPath: /backup }
                - { name: tls, mountPath: /tls, readOnly: true }
          volumes:
            - name: tls
              secret: { secretName: raftkv-client-tls }
            - name: backup
              persistentVolumeClaim: { claimName: raftkv-backup }
