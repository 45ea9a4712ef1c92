# An indexed Job: each of its completions is a shard of the gate. /reports is a volume that all pods
# write to. Add the tester to an image that has your programs and your scenario file:
#
#   COPY --from=keelson-sim /opt/keelson-sim /opt/keelson-sim
#   ENV PATH=/opt/keelson-sim/bin:$PATH
#
# It needs Kubernetes 1.33. Keep the volume: the next Job of the same commit adds new seeds.
# kubernetes-merge.yaml gives the verdict.
apiVersion: batch/v1
kind: Job
metadata:
  name: keelson-gate
spec:
  completionMode: Indexed
  completions: 16
  parallelism: 16
  # A shard that is killed starts again, and goes on from its folder. A failed one stops no other.
  backoffLimitPerIndex: 5
  podFailurePolicy:
    rules:
      - action: Ignore  # An eviction uses up no try.
        onPodConditions: [{type: DisruptionTarget}]
      - action: FailIndex  # These codes are verdicts, which another try would not change.
        onExitCodes: {containerName: shard, operator: In, values: [1, 2, 3, 4, 5]}
  podReplacementPolicy: Failed  # The old pod must have left its folder.
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: shard
          image: my-tests:latest
          env:
            - name: SHARDS
              value: "16"  # As many as completions.
            - name: COMMIT
              value: "unknown"  # Decides which seeds are run.
          command: ["/bin/sh", "-c"]
          args:  # With exec, the tester gets SIGTERM.
            - >-
              exec keelson-sim gate --time 10m --base "$COMMIT" --shard "$JOB_COMPLETION_INDEX/$SHARDS"
              --scenario scenario.toml --out "/reports/shard-$JOB_COMPLETION_INDEX"
              --json > "/reports/shard-$JOB_COMPLETION_INDEX.json"
          resources:  # A shard starts one worker for each processor of its limit.
            requests: {cpu: "2", memory: 2Gi}
            limits: {cpu: "2"}
          volumeMounts:
            - {name: reports, mountPath: /reports}
      volumes:
        - name: reports
          persistentVolumeClaim: {claimName: keelson-gate-reports}
