# The reports and failures of all shards, in a folder for each commit. Keep it: the next gate of the
# same commit adds new seeds.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: keelson-gate-reports
spec:
  accessModes: [ReadWriteMany]  # Pods on several machines write to it, so name a class that can do that.
  resources:
    requests: {storage: 10Gi}
