# Gives the verdict of kubernetes-job.yaml. The last of these lines fails unless the gate has held:
#
#   end_of() { until kubectl get job "$1" -o jsonpath='{.status.conditions[*].type}' | grep -owE 'Complete|Failed'; do sleep 10; done; }
#   kubectl delete job keelson-gate keelson-merge --ignore-not-found
#   kubectl create -f kubernetes-job.yaml && end_of keelson-gate
#   kubectl create -f kubernetes-merge.yaml && result=$(end_of keelson-merge)
#   kubectl logs job/keelson-merge && [ "$result" = Complete ]
apiVersion: batch/v1
kind: Job
metadata:
  name: keelson-merge
spec:
  podFailurePolicy:
    rules:
      - action: FailJob
        onExitCodes: {containerName: merge, operator: In, values: [1, 2, 3, 4, 5]}
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: merge
          image: my-tests:latest
          command: [keelson-sim, merge, /reports, --junit, /reports/junit.xml]
          volumeMounts:
            - {name: reports, mountPath: /reports}
      volumes:
        - name: reports
          persistentVolumeClaim: {claimName: keelson-gate-reports}
