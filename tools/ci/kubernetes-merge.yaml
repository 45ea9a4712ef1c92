# Gives the verdict of kubernetes-job.yaml. kustomization.yaml says how to run both. To do without it, set
# the image, COMMIT and the number of shards in both files, and type these lines:
#
#   end_of() { until kubectl get job "$1" -o jsonpath='{.status.conditions[*].type}' | grep -owE 'Complete|Failed'; do sleep 10; done; }
#   kubectl delete job keelson-gate keelson-merge --ignore-not-found --cascade=foreground &&
#     kubectl apply -f kubernetes-claim.yaml &&
#     kubectl create -f kubernetes-job.yaml && gate=$(end_of keelson-gate) &&
#     kubectl create -f kubernetes-merge.yaml && merge=$(end_of keelson-merge) &&
#     kubectl logs job/keelson-merge && [ "$gate $merge" = "Complete Complete" ]
apiVersion: batch/v1
kind: Job
metadata:
  name: keelson-merge
  labels: {step: merge}
spec:
  podFailurePolicy:
    rules:
      - action: FailJob
        onExitCodes: {containerName: merge, operator: In, values: [1, 2, 3, 4, 5]}
  template:
    spec:
      restartPolicy: Never
      securityContext: {fsGroup: 10001, fsGroupChangePolicy: OnRootMismatch}
      containers:
        - name: merge
          image: my-tests:latest
          env:
            - name: SHARDS
              value: "16"
            - name: COMMIT
              value: "unknown"
          command: [keelson-sim, merge, /reports/$(COMMIT)/$(SHARDS)-shards, --base, $(COMMIT),
                    --junit, /reports/$(COMMIT)/junit.xml]
          volumeMounts:
            - {name: reports, mountPath: /reports}
      volumes:
        - name: reports
          persistentVolumeClaim: {claimName: keelson-gate-reports}
