/**
 * The table of all kinds of findings. `node scripts/docs-findings.mjs` makes the alert rules and the manual's tables from it. The
 * dashboard's page imports this file, so it imports nothing.
 */

export type Severity = 'critical' | 'warning';

export interface KindRow {
  readonly severity: Severity;
  /** The text of its badge in the dashboard. */
  readonly title: string;
  /** The table of the manual that lists it. */
  readonly about: 'servers' | 'streams' | 'consumers';
  /** Its explanation in docs/MONITORING.md, in Markdown. */
  readonly when: string;
  /** Undefined if only a survey of the whole cluster finds it, so that it is not in the metrics. */
  readonly alert: Alert | undefined;
}

export interface Alert {
  /** How long the finding must last before the alert fires. The default is 1. */
  readonly minutes?: number;
  readonly summary: string;
  readonly description: string;
}

// Prometheus fills these in.
const server = '{{ $labels.server_name }}';
const account = '{{ $labels.account }}';
const stream = `${account} > {{ $labels.stream_name }}`;
const consumer = `${stream} > {{ $labels.consumer_name }}`;
const asset = `${stream}{{ with $labels.consumer_name }} > {{ . }}{{ end }}`;

/** By the name that /findings and the metrics have, in the order in which they are listed: causes before their effects. */
export const findingKinds = {
  server_offline: {
    severity: 'warning',
    title: 'server offline',
    about: 'servers',
    when: 'A member has no route, or has sent nothing for two seconds. A member behind a gateway or leaf connection has not responded for two seconds. Without JetStream, an offline server is remembered for ten minutes. Without `monitor_cluster`, the finding counts only unavailable streams with a replica on the server that is asked',
    alert: {
      summary: `The server ${server} is offline`,
      description:
        'Start the server, or check the network connection to it. If it is permanently lost, remove it from the cluster.',
    },
  },
  disk_hangs: {
    severity: 'critical',
    title: 'disk hangs',
    about: 'servers',
    when: 'A write or sync of the store [has not returned](#a-disk-that-hangs) for ten seconds. It also counts as `server_unhealthy`',
    alert: {
      summary: `The disk of ${server} hangs`,
      description:
        'Check the volume of that server, and keep the other servers running. A restart does not help.',
    },
  },
  no_leader: {
    severity: 'critical',
    title: 'no leader',
    about: 'streams',
    when: 'JetStream, a stream or a consumer has lost its majority, or stays without a leader',
    alert: {
      summary: `{{ if $labels.stream_name }}${asset}{{ else }}The JetStream cluster{{ end }} has no leader`,
      description:
        'Start the servers that are offline; if a majority is online, check their disks, logs and routes.',
    },
  },
  stream_offline: {
    severity: 'critical',
    title: 'offline',
    about: 'streams',
    when: 'The only copy is on a server that is offline or was removed. Reported only when the whole cluster is examined',
    alert: undefined,
  },
  consumer_offline: {
    severity: 'critical',
    title: 'offline',
    about: 'consumers',
    when: 'The only copy is on a server that is offline or was removed. Reported only when the whole cluster is examined',
    alert: undefined,
  },
  replica_differs: {
    severity: 'critical',
    title: 'replica differs',
    about: 'streams',
    when: '[A replica differs](REPLICATION.md#equal-replicas) from its peers',
    alert: {
      summary: `The replica of ${asset} on ${server} differs from its peers`,
      description:
        'If it is not repaired automatically, read the log of that server and check its disk.',
    },
  },
  offload_missing: {
    severity: 'critical',
    title: 'object missing',
    about: 'streams',
    when: 'No object in the bucket has an [offloaded message](OFFLOAD.md#when-the-bucket-fails)',
    alert: {
      summary: `The bucket lacks offloaded messages of ${stream}`,
      description:
        'Check the offload block, or restore the object that the log of the server names.',
    },
  },
  offload_failing: {
    severity: 'warning',
    title: 'offload fails',
    about: 'streams',
    when: '[Requests to the bucket fail](OFFLOAD.md#when-the-bucket-fails), or offloading cannot go on for another reason',
    alert: {
      minutes: 5,
      summary: `The offloading of ${stream} fails`,
      description:
        'Read the log of the server, run tnatsd offload check, and watch the free disk space.',
    },
  },
  offload_old_history: {
    severity: 'warning',
    title: 'old history in the bucket',
    about: 'streams',
    when: 'A stream has begun again, empty or from a copy, and the bucket has its [earlier history](OFFLOAD.md#histories)',
    alert: {
      summary: `The bucket has an earlier history of ${stream}`,
      description: 'Run tnatsd offload list, and restore or discard that history.',
    },
  },
  offload_kept: {
    severity: 'warning',
    title: 'objects are kept',
    about: 'streams',
    when: 'A stream has no messages of some objects, but [may not delete them](OFFLOAD.md#deleting)',
    alert: {
      summary: `The bucket keeps objects whose messages are not in ${stream}`,
      description: 'Run tnatsd doctor, which says how to restore or delete them.',
    },
  },
  stream_unknown: {
    severity: 'critical',
    title: 'unknown to the cluster',
    about: 'streams',
    when: 'A server has a stream that the meta leader does not know, because [two clusters have met](TROUBLESHOOTING.md#two-clusters-have-met)',
    alert: {
      summary: `The meta leader does not know ${stream} on ${server}`,
      description:
        'Two clusters have met. Keep the store of that server, which still has the stream.',
    },
  },
  stream_missing: {
    severity: 'critical',
    title: 'files missing',
    about: 'streams',
    when: 'The server of a stream with one replica has started [without its files](REPLICATION.md#a-stream-has-lost-its-only-replica), so the stream is offline',
    alert: {
      summary: `${stream} is offline, because its files on ${server} are missing`,
      description:
        'Start that server with its volume, restore or delete the stream, or run tnatsd repair with --accept-loss.',
    },
  },
  possible_loss: {
    severity: 'critical',
    title: 'possible loss',
    about: 'streams',
    when: 'A stream, a consumer or the meta group went on although it [may have lost acknowledged data](SAFETY.md#when-data-may-be-lost). The finding survives restarts, and stays until you dismiss it',
    alert: {
      summary: `{{ if $labels.stream_name }}${stream}{{ else }}JetStream{{ end }} may have lost acknowledged data`,
      description:
        'Run tnatsd doctor, which gives the time, the cause, and the command that dismisses the finding.',
    },
  },
  stream_damaged: {
    severity: 'critical',
    title: 'damaged',
    about: 'streams',
    when: 'A copy of a stream has lost messages because files are damaged. The finding survives a restart, and clears when the replica is repaired. With one replica, [restore the stream or accept the loss](JETSTREAM.md#damage-and-full-disks)',
    alert: {
      summary: `${stream} has damaged files on ${server}`,
      description:
        'Check that disk. A replica is repaired when another one leads; a stream with one replica needs a backup.',
    },
  },
  clock_wrong: {
    severity: 'critical',
    title: 'wrong clock',
    about: 'servers',
    when: "The server's [clock](CLOCKS.md) differs from the cluster's time, or two servers disagree",
    alert: {
      summary: `The clock of ${server} differs from those of the other servers`,
      description: 'Correct the clock that is wrong. No restart is needed.',
    },
  },
  server_unhealthy: {
    severity: 'critical',
    title: 'unhealthy',
    about: 'servers',
    when: '`/healthz` fails, except in lame duck mode. An error about a stream, a consumer, the meta leader or a port that is not open counts only if it persists',
    alert: {
      summary: `The server ${server} fails its health check`,
      description: 'Read the log of the server. /healthz?details=true lists every reason.',
    },
  },
  oidc_no_keys: {
    severity: 'critical',
    title: 'no OIDC keys',
    about: 'servers',
    when: "The server has no keys of an [OpenID Connect provider](OIDC.md#keys-and-outages), so nobody can log in with that provider's tokens",
    alert: {
      summary: `The server ${server} has no keys of an OIDC provider, and accepts no tokens from that provider`,
      description: 'Check the provider, the network to it, and the oidc block.',
    },
  },
  certificate_expired: {
    severity: 'critical',
    title: 'certificate expired',
    about: 'servers',
    when: 'A loaded certificate has expired, or every authority in a `ca_file` has. [Renew it](CREDENTIALS.md#renewing-a-certificate). In `/metrics` it also counts as `certificate_ends`',
    alert: {
      summary: `A TLS certificate of ${server} has expired, so new connections fail`,
      description: 'Renew the certificate, and reload the server.',
    },
  },
  reload_failed: {
    severity: 'warning',
    title: 'reload failed',
    about: 'servers',
    when: 'The last reload failed, or changed certificate files were refused. The log has the reason. The finding stays until a reload succeeds, those files are corrected, or the server restarts',
    alert: {
      summary: `The last reload of ${server} failed`,
      description: 'Read the reason in the log of that server, correct it, and reload again.',
    },
  },
  replicas_missing: {
    severity: 'warning',
    title: 'replicas missing',
    about: 'streams',
    when: 'A stream stays on fewer servers than its `num_replicas`, for example after a rescue or the removal of a server',
    alert: {
      summary: `${stream} has fewer replicas than it should`,
      description: 'Add servers that its placement allows, or lower its number of replicas.',
    },
  },
  replica_unverified: {
    severity: 'warning',
    title: 'not verified',
    about: 'streams',
    when: 'A replica [may have forgotten a removal](REPLICATION.md#the-state-of-a-replica), and waits to be compared with a sound one',
    alert: {
      summary: `The replica of ${stream} on ${server} waits to be compared with another one`,
      description: 'Start the other servers of the stream, and check the disk of this one.',
    },
  },
  stream_quarantined: {
    severity: 'warning',
    title: 'in quarantine',
    about: 'streams',
    when: "A stream is in a server's [quarantine](QUARANTINE.md). Deleted streams are ignored",
    alert: {
      summary: `A copy of ${stream} is in the quarantine of ${server}`,
      description: 'Run tnatsd store list on that server, and restore or delete the copy.',
    },
  },
  declared_missing: {
    severity: 'warning',
    title: 'declared, but missing',
    about: 'streams',
    when: 'A [declared](DECLARED.md) stream or consumer stays missing, because it could not be created or was deleted',
    alert: {
      summary: `${asset} is declared, but does not exist`,
      description:
        'Run tnatsd doctor. If a stream was deleted by mistake, restore it before you reload.',
    },
  },
  stream_discards: {
    severity: 'warning',
    title: 'discards messages',
    about: 'streams',
    when: 'A stream with interest retention has no consumer, and discards the messages that it gets',
    alert: {
      summary: `${stream} has interest retention and no consumer, so it discards all messages`,
      description: 'Create its consumers, or change its retention to limits.',
    },
  },
  origin_changed: {
    severity: 'warning',
    title: 'origin changed',
    about: 'streams',
    when: 'The origin of a mirror or source has [another history](TROUBLESHOOTING.md#an-origin-has-another-history) than the one that was copied. A mirror has stopped. A source has continued, and reports that for a day',
    alert: {
      summary: `The origin of ${stream} has another history than the one that was copied`,
      description:
        'The copy may have messages that the origin has lost. Back up a mirror, then delete it and create it again.',
    },
  },
  mirror_ahead: {
    severity: 'warning',
    title: 'a copy is ahead',
    about: 'streams',
    when: 'A mirror or source has copied sequences beyond the end of its origin, which was restored or created again. The origin reports a copy that skips the messages before such a sequence, as one does on nats-server, or with an `opt_start_seq` in the future',
    alert: {
      summary: `A mirror or source is ahead of its origin, as ${stream} reports`,
      description:
        'If the origin was restored or created again, back up the copy, then delete it and create it again.',
    },
  },
  mirror_loses_messages: {
    severity: 'warning',
    title: 'a copy loses messages',
    about: 'streams',
    when: 'The limits of an origin removed messages before a mirror or source had copied them. The origin reports it. For the time of a disconnection, it counts only for copies without a filter, and also counts messages that were purged',
    alert: {
      summary: `${stream} has removed messages before a mirror or source copied them`,
      description: 'Raise the limits of the origin.',
    },
  },
  stream_refuses: {
    severity: 'warning',
    title: 'refuses messages',
    about: 'streams',
    when: 'For ten seconds a stream has stored nothing and has refused messages, because the stream is full or sealed, or its account is full. With `discard_new_per_subject` a full subject counts too, after ten seconds of refusals',
    alert: {
      summary: `${stream} refuses every message`,
      description: 'Remove messages, raise the limit, or stop its publishers.',
    },
  },
  consumer_loses_messages: {
    severity: 'warning',
    title: 'loses messages',
    about: 'consumers',
    when: '`max_age`, `max_msgs` or `max_bytes` removed messages that a durable consumer had not finished. A message that `max_msgs_per_subject` replaces with a newer one does not count',
    alert: {
      summary: `${consumer} loses messages because of the limits of its stream`,
      description: 'Make its client faster, or raise the limits of the stream.',
    },
  },
  consumer_gives_up: {
    severity: 'warning',
    title: 'gives up',
    about: 'consumers',
    when: 'Five or more messages reached `max_deliver`, and no message was acknowledged since the first of them. Or ten or more did, and they are at least 1 % of the messages since the first of them',
    alert: {
      summary: `${consumer} gives up every message at max_deliver`,
      description: 'Fix the client that fails on these messages, or increase ack_wait.',
    },
  },
  mqtt_drops_messages: {
    severity: 'warning',
    title: 'drops MQTT messages',
    about: 'servers',
    when: 'In the last hour, the server dropped an MQTT message that was [larger than `max_payload`](MQTT.md#limits), one that the device [may not publish](MQTT.md#logging-in), or the oldest messages of [a full queue](MQTT.md#queues)',
    alert: {
      summary: `The server ${server} drops MQTT messages in the account ${account}`,
      description:
        'Run tnatsd doctor to see the device and the cause: its permissions, max_payload, max_queued_messages or a store that is nearly full.',
    },
  },
  store_temporary: {
    severity: 'warning',
    title: 'temporary store',
    about: 'servers',
    when: '`store_dir` is not set, and the store is in a temporary folder. If you want it there, name that folder in `store_dir`',
    alert: {
      summary: `The server ${server} keeps its streams in a temporary folder`,
      description: 'Stop the server, move its store to a lasting disk, and set store_dir.',
    },
  },
  port_open: {
    severity: 'warning',
    title: 'open port',
    about: 'servers',
    when: 'Clients need a login, but [another port does not](SECURITY.md#ports-without-a-login)',
    alert: {
      summary: `The server ${server} has a port that needs no login`,
      description: 'Run tnatsd doctor, which names the port, and require a login there.',
    },
  },
  report_missing: {
    severity: 'warning',
    title: 'no report',
    about: 'servers',
    when: 'A server is online, but its report did not arrive within 6 s, or exceeds 32 MiB or 100,000 streams and consumers. At most 64 servers are queried',
    alert: undefined,
  },
  route_missing: {
    severity: 'warning',
    title: 'no route',
    about: 'servers',
    when: 'Without JetStream, an address in `routes` stays silent',
    alert: {
      summary: `The server ${server} lacks a route that its configuration lists`,
      description: 'Start the server at that address, or remove the address from routes.',
    },
  },
  gateway_missing: {
    severity: 'warning',
    title: 'no gateway',
    about: 'servers',
    when: 'A known cluster has no gateway connection',
    alert: {
      summary: `The server ${server} has no gateway to another cluster`,
      description: 'Check the servers of that cluster, and the network to them.',
    },
  },
  senders_unchecked: {
    severity: 'warning',
    title: 'senders unchecked',
    about: 'servers',
    when: 'A server has `sender_header`, but another server of its JetStream cluster does not. Stored messages are then [delivered without their sender](UNTRUSTED.md#stored-messages)',
    alert: {
      minutes: 5,
      summary: `The server ${server} has sender_header, but another server with JetStream does not`,
      description:
        'Set sender_header on every server with JetStream, and do not trust the senders of messages that were stored before that.',
    },
  },
  oidc_unreachable: {
    severity: 'warning',
    title: 'OIDC provider',
    about: 'servers',
    when: 'The last attempt to fetch the keys of an OpenID Connect provider failed, and the server still uses older keys',
    alert: {
      minutes: 5,
      summary: `The server ${server} cannot refresh the keys of an OIDC provider`,
      description:
        'Check the provider and the network to it. The cached keys are used for up to 24 hours.',
    },
  },
  lame_duck: {
    severity: 'warning',
    title: 'lame duck',
    about: 'servers',
    when: 'A server is in lame duck mode',
    alert: {
      minutes: 10,
      summary: `The server ${server} is still in lame duck mode`,
      description: 'Start the server again after it has shut down.',
    },
  },
  server_near_limit: {
    severity: 'warning',
    title: 'near a limit',
    about: 'servers',
    when: 'A server uses 90 % of `max_connections`, `max_file_store`, `max_memory_store`, or the disk space available to the store. Or less than 128 MiB of free space is left',
    alert: {
      summary: `The disk, the storage or the connections of ${server} are near their limit`,
      description: 'Enlarge the disk, raise the limit, or remove messages.',
    },
  },
  memory_near_limit: {
    severity: 'warning',
    title: 'short of memory',
    about: 'servers',
    when: "The process uses 90 % of [its memory limit](SERVICE.md#memory), or 75 % of the limit of V8's heap",
    alert: {
      summary: `The server ${server} is about to run out of memory`,
      description:
        'Run tnatsd doctor to see which limit is near. Raise it, or reduce the load of that server.',
    },
  },
  account_near_limit: {
    severity: 'warning',
    title: 'near a limit',
    about: 'servers',
    when: 'An account uses 90 % of its limit for connections, file storage or memory storage',
    alert: {
      summary: `The account ${account} is near its limit of storage or connections`,
      description: 'Raise the limit, or remove messages.',
    },
  },
  certificate_ends: {
    severity: 'warning',
    title: 'certificate',
    about: 'servers',
    when: 'A loaded certificate, or the last authority in a `ca_file`, expires within 14 days, and has used 75 % of its lifetime',
    alert: {
      summary: `A TLS certificate of ${server} expires soon`,
      description: 'Renew the certificate, and reload the server.',
    },
  },
  jwt_ends: {
    severity: 'warning',
    title: 'JWT',
    about: 'servers',
    when: 'The JWT of the operator, a loaded account or a connected user expires within 14 days, and has used 75 % of its lifetime. User JWTs that are valid for less than a week are ignored',
    alert: {
      summary: 'The JWT of an operator, account or user expires soon',
      description: 'Issue a new JWT. tnatsd doctor shows which one expires.',
    },
  },
  dead_letters_waiting: {
    severity: 'warning',
    title: 'dead letters waiting',
    about: 'consumers',
    when: '[The target stream](DEAD-LETTERS.md#when-something-fails) does not accept dead letters',
    alert: {
      summary: `${consumer} cannot store its dead letters`,
      description: 'Create the dead-letter stream, or free up space in it.',
    },
  },
  consumer_key_blocks: {
    severity: 'warning',
    title: 'blocked by a key',
    about: 'consumers',
    when: 'Messages are [held behind a key](ORDER.md#held-messages) whose message stays unacknowledged. The finding names that message, not the key',
    alert: {
      summary: `${consumer} holds messages behind a key`,
      description:
        'Make its client acknowledge or terminate the first message of that key, or set max_deliver.',
    },
  },
  consumer_ack_pending: {
    severity: 'warning',
    title: 'acks missing',
    about: 'consumers',
    when: 'A consumer is stalled at `max_ack_pending`. The finding names the oldest message',
    alert: {
      summary: `${consumer} stays at its max_ack_pending`,
      description: 'Make its client acknowledge or terminate its messages, or set max_deliver.',
    },
  },
  consumer_redelivers: {
    severity: 'warning',
    title: 'redelivers',
    about: 'consumers',
    when: "A stalled consumer redelivers messages. Or a consumer's oldest message has waited for `stalled_after` and was delivered five times",
    alert: {
      summary: `${consumer} delivers a message repeatedly`,
      description:
        'Fix the client that fails on that message, increase ack_wait, or set max_deliver.',
    },
  },
  consumer_not_pulled: {
    severity: 'warning',
    title: 'no client',
    about: 'consumers',
    when: 'A stalled consumer has no client. Ephemeral consumers and MQTT sessions are ignored',
    alert: {
      summary: `${consumer} has messages waiting, and no client`,
      description: 'Start its client and check its permissions, or delete the consumer.',
    },
  },
  consumer_paused: {
    severity: 'warning',
    title: 'paused',
    about: 'consumers',
    when: 'A consumer is stalled because it is paused',
    alert: {
      summary: `${consumer} is paused while messages wait`,
      description:
        'Resume the consumer, or set its metadata tnatsd.stalled_after to never if the pause is intended.',
    },
  },
  consumer_stalled: {
    severity: 'warning',
    title: 'stalled',
    about: 'consumers',
    when: 'A consumer is stalled although a client asks for messages. Refused pulls count as asking',
    alert: {
      summary: `${consumer} delivers nothing although a client is waiting`,
      description: 'Check its flow control, rate limit and replay policy, and the pulls.',
    },
  },
  consumer_falls_behind: {
    severity: 'warning',
    title: 'falls behind',
    about: 'consumers',
    when: "A consumer works, but its lag has grown in each of five periods of its leader's `stalled_after`, and by 100 messages or more",
    alert: {
      summary: `The lag of ${consumer} keeps growing`,
      description: 'Make its client faster, add workers, or raise max_ack_pending.',
    },
  },
  replica_behind: {
    severity: 'warning',
    title: 'replica behind',
    about: 'streams',
    when: 'A replica stays behind without progress, or stays 1,000 entries behind. Servers in lame duck mode are ignored',
    alert: {
      summary: `The replica of ${asset} on ${server} is behind its leader`,
      description: 'Check the disk of that server and its route to the leader.',
    },
  },
  mirror_lags: {
    severity: 'warning',
    title: 'behind its origin',
    about: 'streams',
    when: 'A mirror or source stays disconnected, stays behind without progress, or is 1,000 messages behind for `stalled_after`. If a limit refuses the next message, the finding names that limit',
    alert: {
      summary: `${stream} is behind its origin, or gets nothing from it`,
      description: 'Check the origin, the links that lead to it, and the limits of this stream.',
    },
  },
  slow_consumers: {
    severity: 'warning',
    title: 'slow consumers',
    about: 'servers',
    when: 'A connection is slow, or was closed as a slow consumer within `stalled_after`',
    alert: {
      minutes: 0,
      summary: `Clients of ${server} do not read as fast as it sends`,
      description:
        'Make the client faster, share its work in a queue group, or let it pull from a stream.',
    },
  },
  server_stalls: {
    severity: 'warning',
    title: 'stalls',
    about: 'servers',
    when: 'Within `stalled_after`, the server [served no client](#stalls) for a second or longer',
    alert: {
      minutes: 0,
      summary: `${server} served no client for a second or longer`,
      description: 'Its log names the work that took so long. Split that work into smaller parts.',
    },
  },
  stream_saturates: {
    severity: 'warning',
    title: 'saturates a thread',
    about: 'streams',
    when: 'In a cluster, a main thread is 90 % busy, and [one stream](BALANCE.md#one-stream-is-too-much) causes 80 % of its JetStream load',
    alert: {
      minutes: 10,
      summary: `${stream} saturates the main thread of ${server}`,
      description: 'Split the stream into several with a subject mapping.',
    },
  },
  load_uneven: {
    severity: 'warning',
    title: 'uneven load',
    about: 'servers',
    when: 'A server is at least half busy with over 1.25 times the average load, and [a plan](BALANCE.md#the-plan) would help',
    alert: {
      minutes: 10,
      summary: `${server} has much more JetStream load than other servers`,
      description: 'Run the commands that tnatsd doctor prints, or let the cluster balance itself.',
    },
  },
  move_failed: {
    severity: 'warning',
    title: 'move given up',
    about: 'streams',
    when: 'Within ten minutes, [a move](BALANCE.md#automatic-balancing) was given up',
    alert: {
      summary: `The move of ${stream} to ${server} was given up`,
      description: 'Check the log, the disk and the routes of that server.',
    },
  },
  server_draining: {
    severity: 'warning',
    title: 'draining',
    about: 'servers',
    when: 'A server is [being emptied](BALANCE.md#emptying-a-server), and still has streams',
    alert: {
      minutes: 60,
      summary: `${server} is being drained, and still has streams`,
      description: 'Run tnatsd doctor to see whether something is in the way.',
    },
  },
  server_drained: {
    severity: 'warning',
    title: 'drained',
    about: 'servers',
    when: 'That server is empty',
    alert: {
      minutes: 60,
      summary: `${server} is drained`,
      description: 'Remove it from the cluster, and then stop it.',
    },
  },
} satisfies Record<string, KindRow>;
