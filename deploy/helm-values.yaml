# Values for the official chart, nats/nats. docs/CONTAINERS.md has the commands.
container:
  image:
    # Where you have pushed the image.
    fullImageName: registry.example.com/tnatsd:0.10.0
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
          # Waits up to ten minutes while a stream would lose its majority, and then starts lame duck mode in any case.
          # If the stop was not safe, the hook fails, and Kubernetes records the event FailedPreStopHook.
          command:
            - sh
            - -c
            - >-
              nats-server can-stop --wait 600s -c /etc/nats-config/nats.conf; verdict=$?;
              nats-server -sl=ldm=/var/run/nats/nats.pid && test $verdict -ne 1
    # Waits only until the store is recovered. The chart's own probe also fails for a full disk or one damaged message, which would
    # keep clients from all other streams.
    startupProbe:
      httpGet:
        path: /healthz?js-enabled-only=true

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
      # A node that is being drained is tainted too. Without this, its pod would join another server's node, and stay there.
      minDomains: 3
  merge:
    spec:
      # The ten minutes of the hook, and the chart's own minute for lame duck mode and the shutdown.
      terminationGracePeriodSeconds: 660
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
    fileStore:
      # Four fifths of the volume, in MiB. The chart would allow all of it, and leave no space for the journal and the Raft logs.
      maxSize:
        $tplYaml: |
          {{- $size := toString $.Values.config.jetstream.fileStore.pvc.size }}
          {{- $units := dict "Mi" 1.0 "Gi" 1024.0 "Ti" 1048576.0 "M" 0.953 "G" 953.0 "T" 953674.0 }}
          {{- $unit := get $units (regexFind "[A-Za-z]*$" $size) | required "give the volume's size in Mi, Gi, Ti, M, G or T" }}
          {{- mulf (regexFind "^[0-9.]+" $size) $unit 0.8 | int64 }}Mi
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
