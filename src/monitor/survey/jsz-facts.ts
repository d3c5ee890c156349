/** The facts of a nats-server, or of a tnatsd that has no report, from its monitoring documents. They may be anything. */
import { globalAccountName } from '../../account/account.ts';
import { isObject, type Json, listOf, objectOf, textOf } from '../../base/foreign-json.ts';
import type { Assignments } from '../../jetstream/meta/group/assignments.ts';
import { amountOf, bareConsumer, bareStream, timeMsOf } from './bare-facts.ts';
import { decodeConsumer, decodeServer, decodeStream } from './decode-facts.ts';
import type { ConsumerFacts, EndFacts, Group, ServerFacts, StreamFacts } from './facts.ts';
import { jwtEnd } from './own-ends.ts';
import { isOfAsset, slowReasons } from './own-server.ts';

/** `assigned` has the configurations that /jsz was not asked for. */
export function* assetsOfJsz(
  server: string,
  jsz: Json,
  assigned: Assignments | undefined,
): Generator<StreamFacts | ConsumerFacts> {
  for (const { id, stream_detail } of objectsOf(jsz.account_details)) {
    const account = textOf(id);
    for (const detail of objectsOf(stream_detail)) {
      const stream = textOf(detail.name);
      const config = assigned?.stream(account, stream)?.config ?? objectOf(detail.config);
      yield streamOf(bareStream(account, stream, config), detail, server);
      for (const info of objectsOf(detail.consumer_detail)) {
        const name = textOf(info.name);
        const own = assigned?.consumer(account, stream, name)?.config ?? objectOf(info.config);
        yield consumerOf(bareConsumer(account, stream, name, own), info, server);
      }
    }
  }
}

const objectsOf = (value: unknown): Json[] => listOf(value).filter(isObject);

function streamOf(facts: StreamFacts, detail: Json, server: string): StreamFacts {
  const state = objectOf(detail.state);
  facts.msgs = amountOf(state.messages);
  facts.bytes = amountOf(state.bytes);
  facts.firstSequence = amountOf(state.first_seq);
  facts.lastSequence = amountOf(state.last_seq);
  facts.lastMs = facts.msgs > 0 ? timeMsOf(state.last_ts) : 0;
  facts.group = groupOf(detail.cluster, facts.lastSequence);
  facts.leads = (facts.group?.leader ?? server) === server;
  facts.upstreams = objectsOf(detail.mirror ? [detail.mirror] : detail.sources).map((one) => ({
    name: textOf(one.name),
    lag: amountOf(one.lag),
    error: textOf(objectOf(one.error).description),
    refusal: '',
    change: undefined,
    silentMs: one.active === -1 ? undefined : amountOf(one.active) / 1e6,
  }));
  return decodeStream(facts);
}

function consumerOf(facts: ConsumerFacts, info: Json, server: string): ConsumerFacts {
  const [delivered, floor] = [objectOf(info.delivered), objectOf(info.ack_floor)];
  facts.createdMs = timeMsOf(info.created);
  if (info.paused === true)
    facts.pausedUntilMs = timeMsOf(info.ts) + amountOf(info.pause_remaining) / 1e6;
  facts.unacked = amountOf(info.num_ack_pending);
  facts.redelivered = amountOf(info.num_redelivered);
  facts.waiting = info.push_bound === true ? 1 : amountOf(info.num_waiting);
  facts.deliveries = amountOf(delivered.consumer_seq);
  facts.deliveredSequence = amountOf(delivered.stream_seq);
  facts.ackFloor = amountOf(floor.stream_seq);
  facts.lastDeliveredMs = timeMsOf(delivered.last_active);
  facts.lastAckedMs = timeMsOf(floor.last_active);
  facts.group = groupOf(info.cluster, facts.deliveries + facts.ackFloor);
  facts.leads = (facts.group?.leader ?? server) === server;
  facts.lag = facts.leads ? amountOf(info.num_pending) : undefined;
  return decodeConsumer(facts);
}

/** How far a replica is in the log is not told: `position` is that of its leader. */
export function groupOf(cluster: unknown, position: number): Group | undefined {
  const { leader, replicas: told } = objectOf(cluster);
  const replicas = objectsOf(told).map(({ name, current, offline, pending, lag }) => ({
    name: textOf(name),
    current: current === true,
    offline: offline === true,
    pending: pending === true,
    lag: amountOf(lag),
    position,
  }));
  return replicas.length === 0 ? undefined : { leader: textOf(leader), replicas };
}

/** No document tells of lame duck mode. But a server that has routes, and does not listen for clients, is in it. */
const closedListener = /^failed to be ready for connections after \w+: (.*, )?server(,|$)/;
/** A healthy server says this during an election, and while its ports open or close. */
const passingText =
  /^JetStream (has not established contact with a|is not current with the) meta leader|^failed to be ready for connections/;

/** `closed`: /connz of the connections that were closed last. */
export function serverOfVarz(varz: Json, healthz: Json, closed: Json): ServerFacts {
  const { config, stats } = objectOf(varz.jetstream);
  const [max, used] = [objectOf(config), objectOf(stats)];
  const errors = objectsOf(healthz.errors);
  const own = textOf(varz.tnatsd_version);
  return decodeServer({
    nowMs: timeMsOf(varz.now),
    startMs: timeMsOf(varz.start),
    version: own === '' ? `nats-server ${textOf(varz.version)}` : `tnatsd ${own}`,
    connections: varz.connections,
    isLameDuck: errors.some(({ error }) => closedListener.test(textOf(error))),
    errors: errors.map(({ error, type }) => ({
      text: error,
      mayPass: isOfAsset(type) || passingText.test(textOf(error)),
    })),
    errorCount: errors.length,
    limits: [
      { name: 'max_connections', used: varz.connections, max: varz.max_connections },
      { name: 'max_file_store', used: used.storage, max: max.max_storage },
      { name: 'max_memory_store', used: used.memory, max: max.max_memory },
    ],
    ends: endsOfVarz(varz).filter(({ endMs }) => endMs > 0),
    slowClients: objectsOf(closed.connections)
      .filter(({ reason }) => slowReasons.includes(textOf(reason)))
      .map(({ name, cid, account, stop }) => ({
        name: textOf(name) || `connection ${amountOf(cid)}`,
        account: textOf(account) || globalAccountName,
        atMs: timeMsOf(stop),
      })),
  });
}

function endsOfVarz(varz: Json): EndFacts[] {
  const { cluster, gateway, leaf: leafnodes, websocket, mqtt } = varz;
  const blocks = { clients: varz, cluster, gateway, leafnodes, websocket, mqtt };
  const certificates = Object.entries(blocks).map(([name, block]) => {
    const endMs = timeMsOf(objectOf(block).tls_cert_not_after);
    return { kind: 'certificate', name, issuedMs: 0, endMs };
  });
  const operators = objectsOf(varz.trusted_operators_claim).map((one) => jwtEnd('operator', one));
  return [...certificates, ...operators];
}
