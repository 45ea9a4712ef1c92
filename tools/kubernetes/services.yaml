# For clients: any node that is ready. Each serves every request.
apiVersion: v1
kind: Service
metadata:
  name: keelson
spec:
  selector: {app: keelson}
  ports:
    - {name: clients, port: 4566, targetPort: clients}
---
# For clients: the leader, which HAProxy follows (balancer.yaml).
apiVersion: v1
kind: Service
metadata:
  name: keelson-leader
spec:
  selector: {app: keelson-balancer}
  ports:
    - {name: clients, port: 4566, targetPort: clients}
---
# For the nodes and HAProxy: names of the pods, from the moment that they run.
apiVersion: v1
kind: Service
metadata:
  name: keelson-peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: keelson}
  ports:
    - {name: peers, port: 7000, targetPort: peers}
