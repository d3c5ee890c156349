# Offloading to Amazon S3 with the role of the pods, and so without an access key. Name this file after helm-values.yaml.
# The role needs the policy in docs/OFFLOAD.md. It must trust the OpenID Connect provider of the cluster, for the subject
# system:serviceaccount:<namespace>:nats-offload and the audience below.
serviceAccount:
  enabled: true
  name: nats-offload

podTemplate:
  patch:
    # Kubernetes replaces the token before it expires, and tnatsd reads the file each time that it needs new credentials.
    - op: add
      path: /spec/volumes/-
      value:
        name: offload-token
        projected:
          sources:
            - serviceAccountToken:
                { path: token, audience: sts.amazonaws.com, expirationSeconds: 3600 }

container:
  patch:
    - op: add
      path: /volumeMounts/-
      value: { name: offload-token, mountPath: /var/run/secrets/offload, readOnly: true }

config:
  jetstream:
    merge:
      offload:
        endpoint: https://s3.eu-central-1.amazonaws.com
        region: eu-central-1
        bucket: logs
        prefix: prod
        web_identity:
          token_file: /var/run/secrets/offload/token
          role_arn: arn:aws:iam::123456789012:role/nats-offload
          sts_url: https://sts.eu-central-1.amazonaws.com
