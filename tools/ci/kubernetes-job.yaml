# An indexed Job: each of its completions is a shard of the gate. kustomization.yaml says how to run it.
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
      # The pod runs as the image's user, who gets this group and may then write to the volume.
      securityContext: {fsGroup: 10001, fsGroupChangePolicy: OnRootMismatch}
      containers:
        - name: shard
          image: my-tests:latest
          env:
            - name: SHARDS
              value: "16"
            - name: COMMIT
              value: "unknown"
          command: ["/bin/sh", "-c"]
          args:  # With exec, the tester gets SIGTERM.
            - >-
              exec keelson-sim gate --time 10m --base "$COMMIT" --shard "$JOB_COMPLETION_INDEX/$SHARDS"
              --scenario scenario.toml --out "/reports/$COMMIT/$SHARDS-shards/shard-$JOB_COMPLETION_INDEX"
          resources:  # A shard starts one worker for each processor of its limit.
            requests: {cpu: "2", memory: 2Gi}
            limits: {cpu: "2"}
          volumeMounts:
            - {name: reports, mountPath: /reports}
      volumes:
        - name: reports
          persistentVolumeClaim: {claimName: keelson-gate-reports}
