# The reports and failures of all shards, in a folder for each commit. Keep it: the next gate of the
# same commit adds new seeds. A commit's folder stays until you delete it.
#
# The volume needs a storage class with ReadWriteMany. The pods run as the image's user, and reach the
# volume through fsGroup. If your storage ignores that field, as NFS may, let that user write to it.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: keelson-gate-reports
spec:
  accessModes: [ReadWriteMany]  # Pods on several machines write to it, so name a class that can do that.
  resources:
    requests: {storage: 10Gi}
