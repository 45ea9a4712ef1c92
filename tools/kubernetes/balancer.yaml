# HAProxy with the configuration of tools/balancers, which asks every node for /healthz/leader. A service cannot follow
# the leader by itself: the probe is red on followers, and as a readiness probe it would take them out of service.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: keelson-balancer
spec:
  replicas: 2
  selector:
    matchLabels: {app: keelson-balancer}
  template:
    metadata:
      labels: {app: keelson-balancer}
    spec:
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: keelson-balancer}
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 99  # The image's user haproxy. The kubelet needs the number.
        runAsGroup: 99
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: haproxy
          image: haproxy:3.0
          command: [haproxy, -db, -f, /etc/haproxy/haproxy.cfg]
          env:
            - {name: KEELSON_LISTEN, value: "0.0.0.0:4566"}
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            # The name has an address for each pod. HAProxy uses no search domains, so it is written in full.
            - {name: KEELSON_S3_NAME, value: "keelson-peers.$(POD_NAMESPACE).svc.cluster.local:4566"}
          ports:
            - {name: clients, containerPort: 4566}
          readinessProbe:
            tcpSocket: {port: clients}
            periodSeconds: 2
          lifecycle:
            preStop:
              exec: {command: [sleep, "5"]}  # Until the service sends nobody here any more.
          resources:
            requests: {cpu: 100m, memory: 64Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: configuration, mountPath: /etc/haproxy, readOnly: true}
      volumes:
        - name: configuration
          configMap: {name: haproxy}
