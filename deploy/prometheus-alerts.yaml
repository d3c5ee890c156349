# Alert rules for the findings of tnatsd; list this file under rule_files. Scrape every server: each one reports on what it leads, and
# which servers it has lost. `tnatsd doctor <url>` has the cause of an alert in full.
groups:
  - name: tnatsd
    rules:
      # scripts/docs-findings.mjs writes the rules of this group.
      - alert: NatsServerOffline
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="server_offline"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The server {{ $labels.server_name }} is offline"
          description: "Start the server, or check the network connection to it. If it is permanently lost, remove it from the cluster."
      - alert: NatsDiskHangs
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="disk_hangs"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.server_name }} hangs"
          description: "Check the volume of that server, and keep the other servers running. A restart does not help."
      - alert: NatsNoLeader
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="no_leader"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ if $labels.stream_name }}{{ $labels.account }} > {{ $labels.stream_name }}{{ with $labels.consumer_name }} > {{ . }}{{ end }}{{ else }}The JetStream cluster{{ end }} has no leader"
          description: "Start the servers that are offline; if a majority is online, check their disks, logs and routes."
      - alert: NatsReplicaDiffers
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="replica_differs"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The replica of {{ $labels.account }} > {{ $labels.stream_name }}{{ with $labels.consumer_name }} > {{ . }}{{ end }} on {{ $labels.server_name }} differs from its peers"
          description: "If it is not repaired automatically, read the log of that server and check its disk."
      - alert: NatsOffloadMissing
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="offload_missing"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The bucket lacks offloaded messages of {{ $labels.account }} > {{ $labels.stream_name }}"
          description: "Check the offload block, or restore the object that the log of the server names."
      - alert: NatsOffloadFailing
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="offload_failing"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The offloading of {{ $labels.account }} > {{ $labels.stream_name }} fails"
          description: "Read the log of the server, run tnatsd offload check, and watch the free disk space."
      - alert: NatsOffloadOldHistory
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="offload_old_history"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The bucket has an earlier history of {{ $labels.account }} > {{ $labels.stream_name }}"
          description: "Run tnatsd offload list, and restore or discard that history."
      - alert: NatsOffloadKept
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="offload_kept"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The bucket keeps objects whose messages are not in {{ $labels.account }} > {{ $labels.stream_name }}"
          description: "Run tnatsd doctor, which says how to restore or delete them."
      - alert: NatsStreamUnknown
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="stream_unknown"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The meta leader does not know {{ $labels.account }} > {{ $labels.stream_name }} on {{ $labels.server_name }}"
          description: "Two clusters have met. Keep the store of that server, which still has the stream."
      - alert: NatsStreamMissing
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="stream_missing"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.account }} > {{ $labels.stream_name }} is offline, because its files on {{ $labels.server_name }} are missing"
          description: "Start that server with its volume, restore or delete the stream, or run tnatsd repair with --accept-loss."
      - alert: NatsPossibleLoss
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="possible_loss"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ if $labels.stream_name }}{{ $labels.account }} > {{ $labels.stream_name }}{{ else }}JetStream{{ end }} may have lost acknowledged data"
          description: "Run tnatsd doctor, which gives the time, the cause, and the command that dismisses the finding."
      - alert: NatsStreamDamaged
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="stream_damaged"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.account }} > {{ $labels.stream_name }} has damaged files on {{ $labels.server_name }}"
          description: "Check that disk. A replica is repaired when another one leads; a stream with one replica needs a backup."
      - alert: NatsClockWrong
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="clock_wrong"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The clock of {{ $labels.server_name }} differs from those of the other servers"
          description: "Correct the clock that is wrong. No restart is needed."
      - alert: NatsServerUnhealthy
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="server_unhealthy"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The server {{ $labels.server_name }} fails its health check"
          description: "Read the log of the server. /healthz?details=true lists every reason."
      - alert: NatsOidcNoKeys
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="oidc_no_keys"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The server {{ $labels.server_name }} has no keys of an OIDC provider, and accepts no tokens from that provider"
          description: "Check the provider, the network to it, and the oidc block."
      - alert: NatsCertificateExpired
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="certificate_expired"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "A TLS certificate of {{ $labels.server_name }} has expired, so new connections fail"
          description: "Renew the certificate, and reload the server."
      - alert: NatsReloadFailed
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="reload_failed"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The last reload of {{ $labels.server_name }} failed"
          description: "Read the reason in the log of that server, correct it, and reload again."
      - alert: NatsReplicasMissing
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="replicas_missing"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.account }} > {{ $labels.stream_name }} has fewer replicas than it should"
          description: "Add servers that its placement allows, or lower its number of replicas."
      - alert: NatsReplicaUnverified
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="replica_unverified"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The replica of {{ $labels.account }} > {{ $labels.stream_name }} on {{ $labels.server_name }} waits to be compared with another one"
          description: "Start the other servers of the stream, and check the disk of this one."
      - alert: NatsStreamQuarantined
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="stream_quarantined"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "A copy of {{ $labels.account }} > {{ $labels.stream_name }} is in the quarantine of {{ $labels.server_name }}"
          description: "Run tnatsd store list on that server, and restore or delete the copy."
      - alert: NatsDeclaredMissing
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="declared_missing"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.account }} > {{ $labels.stream_name }}{{ with $labels.consumer_name }} > {{ . }}{{ end }} is declared, but does not exist"
          description: "Run tnatsd doctor. If a stream was deleted by mistake, restore it before you reload."
      - alert: NatsStreamDiscards
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="stream_discards"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.account }} > {{ $labels.stream_name }} has interest retention and no consumer, so it discards all messages"
          description: "Create its consumers, or change its retention to limits."
      - alert: NatsOriginChanged
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="origin_changed"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The origin of {{ $labels.account }} > {{ $labels.stream_name }} has another history than the one that was copied"
          description: "The copy may have messages that the origin has lost. Back up a mirror, then delete it and create it again."
      - alert: NatsMirrorAhead
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="mirror_ahead"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "A mirror or source is ahead of its origin, as {{ $labels.account }} > {{ $labels.stream_name }} reports"
          description: "If the origin was restored or created again, back up the copy, then delete it and create it again."
      - alert: NatsMirrorLosesMessages
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="mirror_loses_messages"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.account }} > {{ $labels.stream_name }} has removed messages before a mirror or source copied them"
          description: "Raise the limits of the origin."
      - alert: NatsStreamRefuses
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="stream_refuses"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.account }} > {{ $labels.stream_name }} refuses every message"
          description: "Remove messages, raise the limit, or stop its publishers."
      - alert: NatsConsumerLosesMessages
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="consumer_loses_messages"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.account }} > {{ $labels.stream_name }} > {{ $labels.consumer_name }} loses messages because of the limits of its stream"
          description: "Make its client faster, or raise the limits of the stream."
      - alert: NatsConsumerGivesUp
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="consumer_gives_up"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.account }} > {{ $labels.stream_name }} > {{ $labels.consumer_name }} gives up every message at max_deliver"
          description: "Fix the client that fails on these messages, or increase ack_wait."
      - alert: NatsMqttDropsMessages
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="mqtt_drops_messages"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The server {{ $labels.server_name }} drops MQTT messages in the account {{ $labels.account }}"
          description: "Run tnatsd doctor to see the device and the cause: its permissions, max_payload, max_queued_messages or a store that is nearly full."
      - alert: NatsStoreTemporary
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="store_temporary"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The server {{ $labels.server_name }} keeps its streams in a temporary folder"
          description: "Stop the server, move its store to a lasting disk, and set store_dir."
      - alert: NatsPortOpen
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="port_open"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The server {{ $labels.server_name }} has a port that needs no login"
          description: "Run tnatsd doctor, which names the port, and require a login there."
      - alert: NatsRouteMissing
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="route_missing"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The server {{ $labels.server_name }} lacks a route that its configuration lists"
          description: "Start the server at that address, or remove the address from routes."
      - alert: NatsGatewayMissing
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="gateway_missing"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The server {{ $labels.server_name }} has no gateway to another cluster"
          description: "Check the servers of that cluster, and the network to them."
      - alert: NatsSendersUnchecked
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="senders_unchecked"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The server {{ $labels.server_name }} has sender_header, but another server with JetStream does not"
          description: "Set sender_header on every server with JetStream, and do not trust the senders of messages that were stored before that."
      - alert: NatsOidcUnreachable
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="oidc_unreachable"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The server {{ $labels.server_name }} cannot refresh the keys of an OIDC provider"
          description: "Check the provider and the network to it. The cached keys are used for up to 24 hours."
      - alert: NatsLameDuck
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="lame_duck"})
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The server {{ $labels.server_name }} is still in lame duck mode"
          description: "Start the server again after it has shut down."
      - alert: NatsServerNearLimit
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="server_near_limit"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The disk, the storage or the connections of {{ $labels.server_name }} are near their limit"
          description: "Enlarge the disk, raise the limit, or remove messages."
      - alert: NatsMemoryNearLimit
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="memory_near_limit"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The server {{ $labels.server_name }} is about to run out of memory"
          description: "Run tnatsd doctor to see which limit is near. Raise it, or reduce the load of that server."
      - alert: NatsAccountNearLimit
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="account_near_limit"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The account {{ $labels.account }} is near its limit of storage or connections"
          description: "Raise the limit, or remove messages."
      - alert: NatsCertificateEnds
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="certificate_ends"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "A TLS certificate of {{ $labels.server_name }} expires soon"
          description: "Renew the certificate, and reload the server."
      - alert: NatsJwtEnds
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="jwt_ends"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The JWT of an operator, account or user expires soon"
          description: "Issue a new JWT. tnatsd doctor shows which one expires."
      - alert: NatsDeadLettersWaiting
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="dead_letters_waiting"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.account }} > {{ $labels.stream_name }} > {{ $labels.consumer_name }} cannot store its dead letters"
          description: "Create the dead-letter stream, or free up space in it."
      - alert: NatsConsumerKeyBlocks
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="consumer_key_blocks"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.account }} > {{ $labels.stream_name }} > {{ $labels.consumer_name }} holds messages behind a key"
          description: "Make its client acknowledge or terminate the first message of that key, or set max_deliver."
      - alert: NatsConsumerAckPending
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="consumer_ack_pending"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.account }} > {{ $labels.stream_name }} > {{ $labels.consumer_name }} stays at its max_ack_pending"
          description: "Make its client acknowledge or terminate its messages, or set max_deliver."
      - alert: NatsConsumerRedelivers
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="consumer_redelivers"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.account }} > {{ $labels.stream_name }} > {{ $labels.consumer_name }} delivers a message repeatedly"
          description: "Fix the client that fails on that message, increase ack_wait, or set max_deliver."
      - alert: NatsConsumerNotPulled
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="consumer_not_pulled"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.account }} > {{ $labels.stream_name }} > {{ $labels.consumer_name }} has messages waiting, and no client"
          description: "Start its client and check its permissions, or delete the consumer."
      - alert: NatsConsumerPaused
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="consumer_paused"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.account }} > {{ $labels.stream_name }} > {{ $labels.consumer_name }} is paused while messages wait"
          description: "Resume the consumer, or set its metadata tnatsd.stalled_after to never if the pause is intended."
      - alert: NatsConsumerStalled
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="consumer_stalled"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.account }} > {{ $labels.stream_name }} > {{ $labels.consumer_name }} delivers nothing although a client is waiting"
          description: "Check its flow control, rate limit and replay policy, and the pulls."
      - alert: NatsConsumerFallsBehind
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="consumer_falls_behind"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The lag of {{ $labels.account }} > {{ $labels.stream_name }} > {{ $labels.consumer_name }} keeps growing"
          description: "Make its client faster, add workers, or raise max_ack_pending."
      - alert: NatsReplicaBehind
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="replica_behind"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The replica of {{ $labels.account }} > {{ $labels.stream_name }}{{ with $labels.consumer_name }} > {{ . }}{{ end }} on {{ $labels.server_name }} is behind its leader"
          description: "Check the disk of that server and its route to the leader."
      - alert: NatsMirrorLags
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="mirror_lags"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.account }} > {{ $labels.stream_name }} is behind its origin, or gets nothing from it"
          description: "Check the origin, the links that lead to it, and the limits of this stream."
      - alert: NatsSlowConsumers
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="slow_consumers"})
        labels: { severity: warning }
        annotations:
          summary: "Clients of {{ $labels.server_name }} do not read as fast as it sends"
          description: "Make the client faster, share its work in a queue group, or let it pull from a stream."
      - alert: NatsServerStalls
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="server_stalls"})
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.server_name }} served no client for a second or longer"
          description: "Its log names the work that took so long. Split that work into smaller parts."
      - alert: NatsStreamSaturates
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="stream_saturates"})
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.account }} > {{ $labels.stream_name }} saturates the main thread of {{ $labels.server_name }}"
          description: "Split the stream into several with a subject mapping."
      - alert: NatsLoadUneven
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="load_uneven"})
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.server_name }} has much more JetStream load than other servers"
          description: "Run the commands that tnatsd doctor prints, or let the cluster balance itself."
      - alert: NatsMoveFailed
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="move_failed"})
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The move of {{ $labels.account }} > {{ $labels.stream_name }} to {{ $labels.server_name }} was given up"
          description: "Check the log, the disk and the routes of that server."
      - alert: NatsServerDraining
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="server_draining"})
        for: 60m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.server_name }} is being drained, and still has streams"
          description: "Run tnatsd doctor to see whether something is in the way."
      - alert: NatsServerDrained
        expr: max by (job, server_name, account, stream_name, consumer_name) (tnatsd_finding{kind="server_drained"})
        for: 60m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.server_name }} is drained"
          description: "Remove it from the cluster, and then stop it."
  - name: tnatsd-scrapes
    rules:
      # A single server has nobody who could report it. The alert ends an hour after the last good scrape.
      # A deleted pod has no `up` series, so the second part fires when the last server of a job and namespace is gone.
      - alert: NatsServerDown
        expr: >-
          (up == 0 and on (job, instance) max_over_time(tnatsd_findings{kind="server_offline"}[1h]))
          or on (job, instance)
          (max by (job, namespace, instance) (max_over_time(tnatsd_findings{kind="server_offline"}[1h]))
          unless on (job, namespace) tnatsd_findings{kind="server_offline"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not answer on its monitoring port"
          description: Start the server, or check the network between Prometheus and it.
  - name: tnatsd-backups
    rules:
      # For nightly backups; see docs/BACKUPS.md. The rule looks back for two weeks, in case the servers that have the time are down.
      - alert: NatsBackupTooOld
        expr: >-
          time() - max by (job, namespace, account) (max_over_time(tnatsd_backup_completed_timestamp_seconds[14d])) > 26 * 3600
        labels: { severity: warning }
        annotations:
          summary: "The last complete backup of the account {{ $labels.account }} is more than 26 hours old"
          description: Read the log of the scheduled backup, fix the cause, and start it again.
