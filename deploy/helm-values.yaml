# Values for the official chart, nats/nats. docs/CONTAINERS.md has the commands.
container:
  image:
    # Where you have pushed the image.
    fullImageName: registry.example.com/tnatsd:0.5.0
  # One core handles all messages. There is no limit for it, because throttling delays every client.
  resources:
    requests: { cpu: "1", memory: 1Gi }
    limits: { memory: 1Gi }
  merge:
    securityContext: &restricted
      readOnlyRootFilesystem: true
      allowPrivilegeEscalation: false
      capabilities: { drop: [ALL] }

reloader:
  merge:
    securityContext: *restricted

podTemplate:
  merge:
    spec:
      # For the whole pod: the reloader may signal the server only as the same user.
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }

config:
  jetstream:
    enabled: true
  cluster:
    routeURLs:
      # The chart asks routes for a login only if a password is set too: do that whenever you enable the cluster.
      user: route

# Prometheus reads /metrics on the port "monitor" of the server itself.
promExporter:
  enabled: false
