# docs/node/kubernetes.md says how the files of the secret are made.
bases: [../balancers]  # Not among the resources, where kubectl before 1.21 takes files alone.
resources: [nodes.yaml, services.yaml, balancer.yaml]
secretGenerator:
  - name: keelson
    files: [peer-secret, admin-token, credentials.toml]
images:
  - name: keelson
    newName: keelson  # Your registry's name for the image, such as registry.example.com/keelson.
    newTag: latest
