/*
 * For each kind of finding, a test that causes it, does what its remedy says, and sees it end without a loss. every-kind.test.ts checks that
 * no kind is left out, and that each file has a test with exactly that name.
 */
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: names are written as in the source of their tests

type AdviceTest = readonly [file: string, title: string];

// biome-ignore format: one line for each kind
export const adviceTests: Readonly<Record<string, AdviceTest>> = {
  server_offline: ['test/advice/replicas.test.ts', 'an offline server is started, and one that is lost is removed'],
  disk_hangs: ['test/advice/servers.test.ts', 'a disk that hangs is mended while all servers keep running'],
  no_leader: ['test/advice/replicas.test.ts', 'the servers of a lost majority are started'],
  stream_offline: ['test/advice/replicas.test.ts', 'the server of an offline stream is started, or the stream is restored when the server is lost'],
  consumer_offline: ['test/advice/replicas.test.ts', 'the server of an offline consumer is started, or removed when it is lost'],
  replica_differs: ['test/advice/replicas.test.ts', 'a replica that differs is repaired once its disk works'],
  offload_missing: ['test/advice/offload.test.ts', 'an object is missing: ${way}'],
  offload_failing: ['test/advice/offload.test.ts', 'offloading that fails gets the right credentials, which the log asks for'],
  offload_old_history: ['test/advice/offload.test.ts', 'an old history is restored on a spare server, and then discarded'],
  offload_kept: ['test/advice/offload.test.ts', 'the messages of a kept object are restored on a spare server, and then it is deleted'],
  stream_unknown: ['test/advice/two-clusters.test.ts', 'a stream that the meta leader does not know is restored after its server has joined'],
  stream_damaged: ['test/advice/replicas.test.ts', 'a damaged replica is repaired when the other servers are started'],
  clock_wrong: ['test/advice/servers.test.ts', 'a wrong clock is corrected without a restart, and no message expires early'],
  server_unhealthy: ['test/advice/servers.test.ts', 'the log of an unhealthy server names the fault of its disk, which is mended'],
  oidc_no_keys: ['test/oidc/real-provider.test.ts', 'a server restarts while oidc-provider is down, and nats.js returns when it is back'],
  certificate_expired: ['test/security/certificate-renewal.test.ts', 'an expired certificate and a failed reload are findings until a valid certificate is loaded'],
  reload_failed: ['test/advice/processes.test.ts', 'the log gives the reason of a reload that the system account asked for, which is corrected'],
  replicas_missing: ['test/advice/replicas.test.ts', 'a stream with too few replicas: ${way}'],
  replica_unverified: ['test/advice/replicas.test.ts', 'an unverified replica is compared when the other servers are started'],
  stream_quarantined: ['test/advice/processes.test.ts', 'a copy in quarantine is listed and restored'],
  declared_missing: ['test/recovery/advice.test.ts', 'the doctor advises to restore a declared stream that was deleted'],
  stream_discards: ['test/advice/streams.test.ts', 'an interest stream keeps its messages: ${way}'],
  origin_changed: ['test/advice/streams.test.ts', 'a mirror whose origin was created again is saved and created again'],
  mirror_ahead: ['test/advice/streams.test.ts', 'a mirror that is ahead of its restored origin is saved and created again'],
  mirror_loses_messages: ['test/advice/streams.test.ts', 'a mirror misses no more messages when the limits of its origin are raised'],
  stream_refuses: ['test/advice/streams.test.ts', 'a full stream gets a higher limit'],
  consumer_loses_messages: ['test/advice/consumers.test.ts', 'a consumer loses no more messages when the limits of its stream are raised'],
  consumer_gives_up: ['test/advice/consumers.test.ts', 'a client that gave up messages is fixed, and gets them again: ${retention}'],
  mqtt_drops_messages: ['test/advice/processes.test.ts', 'max_payload is raised for the message of an MQTT device'],
  store_temporary: ['test/advice/processes.test.ts', 'a temporary store is moved to a lasting directory'],
  report_missing: ['test/advice/servers.test.ts', 'a server whose report is missing is allowed the requests of the system account'],
  route_missing: ['test/advice/servers.test.ts', 'a missing route: ${way}'],
  gateway_missing: ['test/advice/servers.test.ts', 'the server behind a missing gateway is started'],
  senders_unchecked: ['test/advice/servers.test.ts', 'sender_header is set on every server'],
  oidc_unreachable: ['test/advice/processes.test.ts', 'a provider that fails is fixed, and the server finds out by itself'],
  lame_duck: ['test/advice/servers.test.ts', 'a server in lame duck mode is started again after it has shut down'],
  server_near_limit: ['test/advice/servers.test.ts', 'a limit of storage is raised: ${kind}'],
  memory_near_limit: ['test/advice/servers.test.ts', 'a server that is short of memory is restarted with more, and its memory streams survive'],
  account_near_limit: ['test/advice/servers.test.ts', 'a limit of storage is raised: ${kind}'],
  certificate_ends: ['test/security/certificate-renewal.test.ts', 'a cluster under load gets new certificates and a new CA, and loses no message or connection'],
  jwt_ends: ['test/advice/servers.test.ts', 'JWTs that expire soon are replaced in the configuration'],
  dead_letters_waiting: ['test/advice/consumers.test.ts', 'dead letters that wait get a stream, and room in it'],
  consumer_key_blocks: ['test/advice/consumers.test.ts', 'a message that always fails becomes a dead letter: ${kind}'],
  consumer_ack_pending: ['test/advice/consumers.test.ts', 'a message that always fails becomes a dead letter: ${kind}'],
  consumer_redelivers: ['test/advice/consumers.test.ts', 'a client that fails on a message is fixed: ${kind}'],
  consumer_not_pulled: ['test/advice/consumers.test.ts', 'a consumer without a client gets one'],
  consumer_paused: ['test/advice/consumers.test.ts', 'a paused consumer is resumed, or its pause is marked as intended'],
  consumer_stalled: ['test/advice/consumers.test.ts', 'the pulls of a stalled consumer get a max_bytes that its messages fit in'],
  consumer_falls_behind: ['test/advice/consumers.test.ts', 'a consumer that falls behind gets another worker'],
  replica_behind: ['test/advice/replicas.test.ts', 'a replica that is behind gets a working disk'],
  mirror_lags: ['test/advice/streams.test.ts', 'a mirror that lags gets its origin, and then a higher limit'],
  slow_consumers: ['test/advice/servers.test.ts', 'a slow subscriber pulls from a stream instead'],
  server_stalls: ['test/advice/servers.test.ts', 'a stall that does not happen again needs nothing'],
  stream_saturates: ['test/advice/balance.test.ts', 'a stream that saturates a thread is split with a subject mapping'],
  load_uneven: ['test/advice/balance.test.ts', 'the commands of the plan even out the load'],
  move_failed: ['test/advice/balance.test.ts', 'the server to which a move failed is started'],
  server_draining: ['test/advice/balance.test.ts', 'a drain gets a server to move to, and the drained server is removed and stopped'],
  server_drained: ['test/advice/balance.test.ts', 'a drain gets a server to move to, and the drained server is removed and stopped'],
};

/** No test follows the advice of these kinds yet. A new kind gets a row above instead. */
export const untestedKinds: readonly string[] = ['port_open', 'power_failure'];
