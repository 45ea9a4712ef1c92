# A gate on Kubernetes 1.33 or later. Copy this file and the three kubernetes-*.yaml into one folder.
# Add the tester to an image that has your programs and your scenario file:
#
#   COPY --from=keelson-sim /opt/keelson-sim /opt/keelson-sim
#   ENV PATH=/opt/keelson-sim/bin:$PATH
#
# Set the image, the commit and the shards below. These lines fail unless that commit's gate has held:
#
#   end_of() { until kubectl get job "$1" -o jsonpath='{.status.conditions[*].type}' | grep -owE 'Complete|Failed'; do sleep 10; done; }
#   kubectl delete job keelson-gate keelson-merge --ignore-not-found --cascade=foreground &&
#     kubectl apply -k . -l step!=merge && gate=$(end_of keelson-gate) &&
#     kubectl apply -k . -l step=merge && merge=$(end_of keelson-merge) &&
#     kubectl logs job/keelson-merge && [ "$gate $merge" = "Complete Complete" ]
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [kubernetes-claim.yaml, kubernetes-job.yaml, kubernetes-merge.yaml]
images:
  - {name: my-tests, newName: my-tests, newTag: latest}
configMapGenerator:
  - name: campaign
    literals:
      - commit=unknown  # It decides which seeds are run, and which reports count.
      - shards=16
    options:
      annotations: {config.kubernetes.io/local-config: "true"}  # The cluster does not get this map.
replacements:
  - source: {kind: ConfigMap, name: campaign, fieldPath: data.commit}
    targets:
      - select: {kind: Job}
        fieldPaths: ["spec.template.spec.containers.0.env.[name=COMMIT].value"]
  - source: {kind: ConfigMap, name: campaign, fieldPath: data.shards}
    targets:
      - select: {kind: Job}
        fieldPaths: ["spec.template.spec.containers.0.env.[name=SHARDS].value"]
      - select: {kind: Job, name: keelson-gate}
        fieldPaths: [spec.completions, spec.parallelism]
