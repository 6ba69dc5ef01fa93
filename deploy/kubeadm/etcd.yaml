# A patch for `kubeadm join --control-plane --patches FOLDER`, so that the new machine runs RaftKv instead of etcd.
# Replace IMAGE. Keep the name of this file: it tells kubeadm which manifest to patch.
spec:
  containers:
    - name: etcd
      image: IMAGE
  securityContext:
    runAsUser: 0
  volumes:
    - name: etcd-data
      hostPath:
        path: /var/lib/raftkv
