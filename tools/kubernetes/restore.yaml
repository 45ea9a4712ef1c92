# A pod that writes a backup into a new volume for keelson-1. It reads the backup from `kubectl attach`.
# It is not part of kustomization.yaml; docs/node/kubernetes.md says how to use it.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-keelson-1
  labels: {app: keelson}
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 10Gi}
---
apiVersion: v1
kind: Pod
metadata:
  name: keelson-restore
spec:
  restartPolicy: Never
  securityContext:
    runAsNonRoot: true
    runAsUser: 10001
    runAsGroup: 10001
    fsGroup: 10001
    seccompProfile: {type: RuntimeDefault}
  containers:
    - name: restore
      image: keelson  # Use the name and the tag from kustomization.yaml.
      command: [/usr/bin/keelsonctl]
      # The name must differ from that of the cluster whose backup it is.
      args: [restore, --from, "-", --cluster-id, keelson2, --node, n1=/data/keelson]
      stdin: true
      stdinOnce: true
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
      volumeMounts:
        - {name: data, mountPath: /data}
  volumes:
    - name: data
      persistentVolumeClaim: {claimName: data-keelson-1}
