/**
 * How servers learn what other servers can do. These are all the ways. Released servers rely on each of them, so none can go. Add no
 * other: a new ability gets a name in `features` below.
 *
 * 1. The header `Tnatsd-Features` of STATSZ lists `features`. Each server with replicated JetStream sends it (events/statsz-broadcast.ts).
 * 2. `tnatsd_sender` in the INFO of a route or gateway says that the server checks sender headers (cluster/peer.ts).
 *    `tnatsd_relogin` there says that it takes a new password on an open connection, which needs no JetStream (cluster/peer-claims.ts).
 * 3. A response on `$SYS.MQTT.TNATSD.FORM` says that a server of the cluster knows MQTT consumers with several filters. Its payload
 *    says how the server publishes held messages of QoS 2 (mqtt/other-servers.ts).
 * 4. `_tnatsd_` in the name of a consumer of retained messages says the first of these for servers behind gateways and leaf nodes
 *    (mqtt/stored/state-sharers.ts).
 * 5. The header `Tnatsd-Report` asks for the report of a survey. A server that does not know it responds with /jsz
 *    (monitor/survey/fetch-report.ts). On a request for /healthz it asks for a test of the disk (monitor/stop/checked-health.ts).
 * 6. A `+` or `=` at the end of the reply subject of an append entry says that the leader accepts a confirmation before a sync. `~` and
 *    `^` ask for a receipt, and `!` for no response. A member that does not know these characters responds to that subject as usual
 *    (jetstream/replication/driver/raft-transport.ts).
 * 7. A subscription to `$JSC.TNATSD.IDS.<peer>` says that the peer sends message ids (jetstream/replication/stream/id-transfer.ts).
 * 8. Leaf nodes and hubs share no STATSZ. `tnatsd_holds` in their handshake says that they tell each other of handovers
 *    (cluster/holds/README.md). A subscription to `$JSC.TNATSD.LEAFHOLD.<cluster>` says that a server of a hub holds messages.
 *    `tnatsd_brakes` in that handshake asks the dialled server to pause its publishers for a slow stream, and in its INFO says that it does.
 *    `tnatsd_orders` there says that the server reads orders in the form that they have on routes.
 */

/** The cluster features that this version has beyond those of nats-server. */
const features = [
  /** A leader puts the configuration into the log of its group. */
  'ordered_config',
  /** The leader of an interest stream says in its log how far it knows the consumers. */
  'known_consumers',
  /** Members compare their data. */
  'replica_check',
  /** A replica of a stream tells its state to one that waits to be compared. */
  'copy_poll',
  /** Features that streams and consumers switch on in their metadata (jetstream/config/feature-keys.ts). */
  'order',
  'dead_letter',
  'read_consistency',
  'keep_subjects',
  /** Members compare their clocks. */
  'clock_check',
  /** The meta group records whether a restore has finished. */
  'atomic_restore',
  /** Members report their load to the balancer. */
  'balance',
  /** Streams can be offloaded. Only a server with an `offload` block announces it. */
  'offload',
  /** Replicas follow the lineage of an offloaded stream (store/lineage.ts). */
  'offload_history',
  /** Replicas of an offloaded stream read for each other, and report the space on their disks. */
  'offload_peers',
  /** A new leader ends the holds of other servers (deliver/holds.ts), and takes over the notes of its predecessor. */
  'handover',
  /** The old copies of a move stay until its end, and a server that leaves passes its consumers on (jetstream/meta/peers/). */
  'safe_moves',
  /** Idle groups sleep, and servers send each other pulses (jetstream/replication/driver/sleep/). */
  'sleep',
  /** The meta group records whether a stream has been created on its servers (jetstream/meta/loss/stream-creations.ts). */
  'creation_mark',
  /** Servers remember how far each other's stores have come (jetstream/meta/loss/store-progress.ts). */
  'store_progress',
  /** Watchers and ordered consumers need no assignment (jetstream/meta/readers/). */
  'readers',
  /** A leader says which requests it responds to, and its successor responds to the others (jetstream/meta/cluster-responses.ts). */
  'claims',
] as const;

export type Feature = (typeof features)[number];

const headerName = 'Tnatsd-Features';

const withoutOffload = features.filter((feature) => feature !== 'offload');

/** The features of this server, by the options of its JetStream. */
export function ownFeatures({ offload }: { readonly offload?: unknown }): readonly Feature[] {
  return offload === undefined ? withoutOffload : features;
}

export function encodeFeatures(named: readonly Feature[]): Buffer {
  return Buffer.from(`NATS/1.0\r\n${headerName}: ${named.join()}\r\n\r\n`);
}

/** Returns the features that a header block names and that this version knows. */
export function decodeFeatures(header: Buffer | undefined): readonly Feature[] {
  const line = header
    ?.latin1Slice()
    .split('\r\n')
    .find((one) => one.startsWith(`${headerName}:`));
  const named =
    line
      ?.slice(headerName.length + 1)
      .trim()
      .split(',') ?? [];
  return knownFeatures(named);
}

export function knownFeatures(named: readonly unknown[]): readonly Feature[] {
  return features.filter((feature) => named.includes(feature));
}
