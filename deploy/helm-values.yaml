# Values for the official chart, nats/nats. docs/CONTAINERS.md has the commands.
container:
  image:
    # Where you have pushed the image.
    fullImageName: registry.example.com/tnatsd:0.9.0
  # One core handles all messages. There is no limit for it, because throttling delays every client.
  resources:
    requests: { cpu: "1", memory: 1Gi }
    limits: { memory: 1Gi }
  merge:
    securityContext: &restricted
      readOnlyRootFilesystem: true
      allowPrivilegeEscalation: false
      capabilities: { drop: [ALL] }
    lifecycle:
      preStop:
        exec:
          # Waits up to a minute while a stream would lose its majority, and then starts lame duck mode in any case.
          command:
            - sh
            - -c
            - nats-server can-stop --wait 60s -c /etc/nats-config/nats.conf; exec nats-server -sl=ldm=/var/run/nats/nats.pid

reloader:
  merge:
    securityContext: *restricted

podTemplate:
  # Spreads the servers evenly over the nodes, so that one node cannot take the majority. That needs at least three nodes.
  topologySpreadConstraints:
    kubernetes.io/hostname:
      maxSkew: 1
      whenUnsatisfiable: DoNotSchedule
      # Otherwise a tainted node counts as an empty one, and no other node may have more than one pod.
      nodeTaintsPolicy: Honor
  merge:
    spec:
      # The minute of the hook, and the chart's own minute for lame duck mode and the shutdown.
      terminationGracePeriodSeconds: 120
      # For the whole pod: the reloader may signal the server only as the same user.
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }

config:
  merge:
    # The names that the chart's exporter gives, so that alerts go on working.
    metrics_prefix: nats
  jetstream:
    enabled: true
  cluster:
    routeURLs:
      # The chart asks routes for a login only if a password is set too: do that whenever you enable the cluster.
      user: route

# Prometheus reads /metrics on the port "monitor" of the server itself.
promExporter:
  enabled: false

# The chart makes its PodMonitor only with the exporter. This one is made where the Prometheus operator is installed.
# Prometheus connects to the address of the pod, which is in no certificate. So with config.monitor.tls.enabled, set
# promExporter.monitorDomain to a name that is in yours, and enable tlsCA if its authority is a private one.
extraResources:
  - $tplYamlSpread: |
      {{- if and $.Values.config.monitor.enabled (.Capabilities.APIVersions.Has "monitoring.coreos.com/v1") }}
      - apiVersion: monitoring.coreos.com/v1
        kind: PodMonitor
        metadata:
          name: {{ include "nats.fullname" $ | quote }}
          namespace: {{ $.Values.namespaceOverride | default $.Release.Namespace | quote }}
          labels: {{- include "nats.labels" $ | nindent 6 }}
        spec:
          selector:
            matchLabels: {{- include "nats.selectorLabels" $ | nindent 8 }}
          podMetricsEndpoints:
            - port: monitor
              {{- if $.Values.config.monitor.tls.enabled }}
              scheme: https
              tlsConfig:
                serverName: {{ $.Values.promExporter.monitorDomain | quote }}
                {{- with $.Values.tlsCA }}
                {{- if and .enabled (or .configMapName .secretName) }}
                ca:
                  {{ empty .configMapName | ternary "secret" "configMap" }}:
                    name: {{ .configMapName | default .secretName | quote }}
                    key: {{ .key | quote }}
                {{- end }}
                {{- end }}
              {{- else }}
              scheme: http
              {{- end }}
      {{- else }}
      []
      {{- end }}
