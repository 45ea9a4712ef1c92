apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: keelson
spec:
  replicas: 3  # After `kubectl scale`, change it here too, or the next `kubectl apply` scales back.
  ordinals: {start: 1}
  serviceName: keelson-peers
  # All at once at the founding, which needs every node. Updates still replace one pod after the other.
  podManagementPolicy: Parallel
  # An update waits for DNS as KEELSON_DRAIN_GRACE_MS does, also if the pods that it replaces have a shorter grace.
  minReadySeconds: 35
  selector:
    matchLabels: {app: keelson}
  template:
    metadata:
      labels: {app: keelson}
    spec:
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway  # Not every cluster has zones.
          labelSelector:
            matchLabels: {app: keelson}
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {app: keelson}
      # Longer than KEELSON_DRAIN_TIMEOUT_MS: SIGTERM lets the node hand over its lead and drain.
      terminationGracePeriodSeconds: 75
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: keelson
          image: keelson
          args: [serve]
          env:
            - name: POD_INDEX
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}
            - {name: KEELSON_NODE_ID, value: n$(POD_INDEX)}
            - {name: KEELSON_CLUSTER_ID, value: keelson}
            # `keelsonctl bootstrap` makes a cluster of the first three pods. Any other pod joins it by itself.
            # Do not set KEELSON_BOOTSTRAP: three lost volumes would then start a second, empty cluster.
            - {name: KEELSON_ADVERTISE, value: "keelson-$(POD_INDEX).keelson-peers:7000"}
            - name: KEELSON_PEERS
              value: n1=keelson-1.keelson-peers:7000,n2=keelson-2.keelson-peers:7000,n3=keelson-3.keelson-peers:7000
            - {name: KEELSON_RAFT_LISTEN, value: "0.0.0.0:7000"}
            - {name: KEELSON_LISTEN, value: "0.0.0.0:4566"}
            - {name: KEELSON_METRICS_LISTEN, value: "0.0.0.0:9100"}
            - {name: KEELSON_DATA_DIR, value: /data/keelson}  # A volume may have a lost+found of its own.
            - {name: KEELSON_PEER_SECRET_FILE, value: /etc/keelson/peer-secret}
            - {name: KEELSON_ADMIN_TOKEN_FILE, value: /etc/keelson/admin-token}
            - {name: KEELSON_CREDENTIALS, value: /etc/keelson/credentials.toml}
            # DNS may give the old address of a new pod for 30 s. So a pod that is to end votes on until the pod that was
            # replaced before it can be found. Evictions and older controllers ignore minReadySeconds, but not this.
            - {name: KEELSON_DRAIN_GRACE_MS, value: "35000"}
            - {name: KEELSON_DRAIN_TIMEOUT_MS, value: "60000"}
          ports:
            - {name: clients, containerPort: 4566}
            - {name: peers, containerPort: 7000}
            - {name: metrics, containerPort: 9100}
          # There is no liveness probe: a node that waits for its cluster is well, and must not be restarted for it.
          readinessProbe:
            httpGet: {path: /healthz/ready, port: clients}
            periodSeconds: 1
            timeoutSeconds: 2
          resources:
            requests: {cpu: 250m, memory: 768Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: secrets, mountPath: /etc/keelson, readOnly: true}
      volumes:
        - name: secrets
          secret: {secretName: keelson, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: keelson
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: keelson}
