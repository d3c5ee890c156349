/** The table of metrics. The types and help texts of /metrics come from it, and so does docs/METRICS.md. */

export interface MetricRow {
  readonly type: 'gauge' | 'counter';
  readonly help: string;
}

const gauge = (help: string): MetricRow => ({ type: 'gauge', help });
const counter = (help: string): MetricRow => ({ type: 'counter', help });

// biome-ignore format: a table
const server = {
  gnatsd_healthz_status: gauge('0 while `/healthz` is ok, and otherwise 1'),
  gnatsd_healthz_status_value: gauge('1 while `/healthz` is ok, with its status in `value`'),
  tnatsd_findings: gauge('Findings, by `kind` and `severity`'),
  tnatsd_finding: gauge('The first 100 findings of each `kind`, with the server, account, stream and consumer that they are about'),
  tnatsd_build_info: gauge('The `version` of tnatsd'),
  tnatsd_config_last_reload_successful: gauge('0 after a reload has failed, and otherwise 1'),
  tnatsd_certificate_expiry_timestamp_seconds: gauge('When a loaded certificate expires, by `block`, `option` and `file`'),
  gnatsd_varz_connections: gauge('Connected clients'),
  gnatsd_varz_subscriptions: gauge('Subscriptions'),
  gnatsd_varz_routes: gauge('Route connections'),
  gnatsd_varz_leafnodes: gauge('Leaf node connections'),
  gnatsd_varz_in_msgs: gauge('Messages received since the start'),
  gnatsd_varz_in_bytes: gauge('Bytes received since the start'),
  gnatsd_varz_out_msgs: gauge('Messages sent since the start'),
  gnatsd_varz_out_bytes: gauge('Bytes sent since the start'),
  gnatsd_varz_slow_consumers: gauge('Connections that have been too slow since the start'),
  gnatsd_connz_num_connections: gauge('Open connections'),
  gnatsd_connz_total: gauge('Open connections'),
  gnatsd_connz_offset: gauge('Always 0'),
  gnatsd_connz_limit: gauge('Always 1024, although the sums cover all connections'),
  gnatsd_connz_pending_bytes: gauge('Bytes that wait to be sent to open connections'),
  gnatsd_connz_subscriptions: gauge('Subscriptions of open connections'),
  gnatsd_connz_in_msgs: counter('Messages received from open connections'),
  gnatsd_connz_in_bytes: counter('Bytes received from open connections'),
  gnatsd_connz_out_msgs: counter('Messages sent to open connections'),
  gnatsd_connz_out_bytes: counter('Bytes sent to open connections'),
};

// biome-ignore format: a table
const ownProcess = {
  tnatsd_process_start_time_seconds: gauge('When the process started'),
  tnatsd_process_cpu_seconds_total: counter('CPU time used'),
  tnatsd_thread_busy_seconds_total: counter('How long each `thread` has been busy'),
  tnatsd_thread_connections: gauge('Connections of each I/O worker, by `thread`'),
  tnatsd_process_stalls_total: counter('Times that no client was served for 50 ms or longer'),
  tnatsd_process_stall_seconds_total: counter('How long the stalls took'),
  tnatsd_process_resident_memory_bytes: gauge('Resident memory'),
  tnatsd_process_heap_bytes: gauge("Size of V8's heap"),
  tnatsd_process_heap_used_bytes: gauge("Used part of V8's heap"),
  tnatsd_process_external_memory_bytes: gauge('Buffers outside the heap'),
  tnatsd_heap_limit_bytes: gauge("The limit of V8's heap"),
  tnatsd_memory_limit_bytes: gauge("The smallest of the machine's memory, the container's limit and `GOMEMLIMIT`"),
  tnatsd_memory_budget_ratio: gauge('The fraction of their full size that caches may use; it falls when memory is short'),
};

// biome-ignore format: a table
const accounts = {
  gnatsd_accstatz_current_connections: gauge('Connected clients'),
  gnatsd_accstatz_leaf_nodes: gauge('Connected leaf nodes'),
  gnatsd_accstatz_total_connections: gauge('Connected clients and leaf nodes'),
  gnatsd_accstatz_subscriptions: gauge('Subscriptions'),
  gnatsd_accstatz_sent_messages: gauge('Messages sent'),
  gnatsd_accstatz_sent_bytes: gauge('Bytes sent'),
  gnatsd_accstatz_received_messages: gauge('Messages received'),
  gnatsd_accstatz_received_bytes: gauge('Bytes received'),
  gnatsd_accstatz_slow_consumers: gauge('Connections that have been too slow'),
  tnatsd_rate_limited_seconds_total: counter('How long connections have waited for rate limits'),
  jetstream_account_storage_used: gauge('Bytes of streams on disk'),
  jetstream_account_memory_used: gauge('Bytes of streams in memory'),
  jetstream_account_max_storage: gauge('Bytes that are reserved on disk'),
  jetstream_account_max_memory: gauge('Bytes that are reserved in memory'),
  tnatsd_backup_completed_timestamp_seconds: gauge('When the last complete backup ended; only the servers to which a backup was reported have it'),
};

// biome-ignore format: a table
const jetStream = {
  jetstream_server_jetstream_disabled: gauge('1 if the server runs without JetStream'),
  jetstream_server_total_streams: gauge('Streams'),
  jetstream_server_total_consumers: gauge('Consumers'),
  jetstream_server_total_messages: gauge('Stored messages'),
  jetstream_server_total_message_bytes: gauge('Stored bytes'),
  jetstream_server_max_storage: gauge('The value of `max_file_store`'),
  jetstream_server_max_memory: gauge('The value of `max_memory_store`'),
  tnatsd_declared_assets: gauge('Declarations at the last start or reload, by `state`: `present`, `differs` or `missing`'),
  jetstream_meta_raft_current: gauge('1 if this server leads the meta group, or is up to date with its leader'),
  jetstream_meta_raft_members: gauge('Members of the meta group'),
  jetstream_meta_raft_term: gauge('The term of the meta group, which rises with each election'),
  jetstream_meta_raft_unapplied: gauge('Entries of the meta log that this server has not applied yet'),
  jetstream_replica_checks_total: counter('Comparisons of a replica with its peers'),
  jetstream_replica_differences_total: counter('Times that a replica differed, even if it was repaired at once'),
  jetstream_sync_fallbacks_total: counter('Times that a group with `durability: replicated` went back to syncing, because a replica fell behind'),
  tnatsd_handover_held_total: counter('Messages that have waited for a new leader'),
  tnatsd_handover_refused_total: counter('Requests that were refused because they could not wait any longer'),
  tnatsd_handover_dropped_total: counter('Messages without a reply subject that were dropped because they could not wait any longer'),
};

// biome-ignore format: a table
const streams = {
  jetstream_stream_total_messages: gauge('Stored messages'),
  jetstream_stream_total_bytes: gauge('Stored bytes'),
  jetstream_stream_first_seq: gauge('The first sequence'),
  jetstream_stream_last_seq: gauge('The last sequence'),
  jetstream_stream_consumer_count: gauge('Consumers'),
  jetstream_stream_subject_count: gauge('Distinct subjects'),
  jetstream_stream_limit_messages: gauge('The value of `max_msgs`; -1 means no limit'),
  jetstream_stream_limit_bytes: gauge('The value of `max_bytes`; -1 means no limit'),
  jetstream_stream_mirror_lag: gauge('Messages that a mirror has not received yet'),
  jetstream_stream_mirror_active_duration_ns: gauge('Time since the last contact with the origin of a mirror; -1 means never'),
  jetstream_stream_source_lag: gauge('Messages that a source has not received yet, by `source_name`'),
  jetstream_stream_source_active_duration_ns: gauge('Time since the last contact with the origin of a source; -1 means never'),
  jetstream_stream_raft_current: gauge('1 if this replica leads, or is up to date with the leader'),
  jetstream_stream_raft_members: gauge('Members of the Raft group'),
  jetstream_stream_raft_term: gauge('The Raft term, which rises with each election'),
  jetstream_stream_raft_unapplied: gauge('Entries of the Raft log that this replica has not applied yet'),
  jetstream_stream_missing_messages: gauge('Messages that this replica has yet to fetch'),
  jetstream_stream_replica_differs: gauge('1 if this replica differs from its peers'),
  tnatsd_stream_strong_reads_total: counter('Strong reads, by `result`: `passed` or `refused`'),
  tnatsd_stream_strong_reads_waiting: gauge('Strong reads that wait for a majority'),
};

// biome-ignore format: a table
const consumers = {
  jetstream_consumer_num_pending: gauge('Messages that are not delivered yet'),
  jetstream_consumer_num_ack_pending: gauge('Messages that are delivered and not acknowledged'),
  jetstream_consumer_num_redelivered: gauge('Unacknowledged messages that were delivered more than once'),
  jetstream_consumer_num_waiting: gauge('Waiting pull requests'),
  jetstream_consumer_delivered_stream_seq: gauge('The last delivered stream sequence'),
  jetstream_consumer_delivered_consumer_seq: gauge('The last delivered consumer sequence'),
  jetstream_consumer_ack_floor_stream_seq: gauge('The stream sequence up to which everything is acknowledged'),
  jetstream_consumer_ack_floor_consumer_seq: gauge('The consumer sequence up to which everything is acknowledged'),
  jetstream_consumer_last_delivery_seconds: gauge('Time since the last delivery'),
  jetstream_consumer_last_ack_seconds: gauge('Time since the last acknowledgement'),
  jetstream_consumer_replica_differs: gauge('1 if this replica differs from its peers'),
  tnatsd_consumer_lost_total: counter('Messages that limits of the stream removed before the consumer had finished them'),
  tnatsd_consumer_given_up_total: counter('Messages that reached `max_deliver`'),
  tnatsd_consumer_terminated_total: counter('Messages that a client terminated'),
  tnatsd_consumer_order_held: gauge('Messages that wait for an earlier one with the same key'),
  tnatsd_consumer_order_stalled: gauge('1 while the consumer has stopped reading, because it cannot hold more messages'),
  tnatsd_consumer_dead_letters_total: counter('Stored dead letters, by `reason`'),
  tnatsd_consumer_dead_letters_waiting: gauge('Dead letters that are not stored yet'),
};

// biome-ignore format: a table
const offloading = {
  tnatsd_offload_local_bytes: gauge('The blocks of a stream on disk'),
  tnatsd_offload_offloaded_bytes: gauge('Messages of a stream that are only in the bucket'),
  tnatsd_offload_waiting_bytes: gauge('Messages of a stream that are not uploaded yet'),
  tnatsd_offload_budget_bytes: gauge('The most that the whole messages of a stream may take on disk now'),
  tnatsd_offload_bucket_bytes: gauge('The objects of a stream in the bucket'),
  tnatsd_offload_requests_total: counter('Requests to the bucket, by `method` and `status`'),
  tnatsd_offload_reads_total: counter('Times that a reader has waited for the bucket'),
  tnatsd_offload_read_seconds_total: counter('How long readers have waited for the bucket'),
  tnatsd_offload_cache_bytes: gauge('Memory of the messages that were fetched from the bucket'),
};

// biome-ignore format: a table
const protocols = {
  tnatsd_mqtt_connections: gauge('Connected MQTT clients'),
  tnatsd_mqtt_connections_v5: gauge('Connected MQTT 5 clients'),
  tnatsd_mqtt_unacknowledged_messages: gauge('Messages with QoS 1 or 2 that connected clients have not acknowledged'),
  tnatsd_mqtt_retained_messages: gauge('Retained messages in the accounts that use MQTT on this server'),
  tnatsd_mqtt_dropped_messages_total: counter('Messages that were dropped from queues, because of `max_queued_messages` or a store that is nearly full'),
  tnatsd_mqtt_oversized_messages_total: counter('Messages that were dropped because of `max_payload`'),
  tnatsd_mqtt_expired_messages_total: counter('Stored messages that have expired'),
  tnatsd_mqtt_takeovers_total: counter('Connections that were closed because their client id connected again; if it keeps rising, two devices share an id'),
  tnatsd_http_api_connections: gauge('Open HTTP connections'),
  tnatsd_http_api_logins: gauge('Client connections that serve HTTP requests'),
  tnatsd_http_api_event_streams: gauge('Open streams of server-sent events'),
  tnatsd_http_api_dropped_connections_total: counter('HTTP connections that were closed because they were too slow or too many'),
  tnatsd_http_api_responses_total: counter('HTTP responses, by `status`'),
  tnatsd_oidc_logins_total: counter('Logins with a token, by `issuer` and `result`: `accepted`, `refused`, `unavailable` (no key) or `busy`'),
  tnatsd_oidc_key_fetches_total: counter('Attempts to get the keys of an `issuer`, by `result`: `ok` or `failed`'),
  tnatsd_oidc_keys: gauge('Keys of an `issuer` that can be used now'),
  tnatsd_oidc_keys_age_seconds: gauge('Time since the keys of an `issuer` were fetched'),
};

/** By the headings of the manual. */
export const metricGroups = {
  'The server': server,
  'The process': ownProcess,
  Accounts: accounts,
  JetStream: jetStream,
  Streams: streams,
  Consumers: consumers,
  Offloading: offloading,
  'MQTT, HTTP and OpenID Connect': protocols,
};

type NamesOf<Group> = Group extends unknown ? keyof Group : never;
export type MetricName = NamesOf<(typeof metricGroups)[keyof typeof metricGroups]>;

export const metricRows: ReadonlyMap<string, MetricRow> = new Map(
  Object.values(metricGroups).flatMap((group) => Object.entries(group)),
);
