/**
 * Gets the report of another server. One request serves for every kind of peer: tnatsd knows its header and sends its report in
 * parts, nats-server passes over it and sends /jsz.
 */
import { isObject, type Json, listOf, parseObject } from '../../base/foreign-json.ts';
import { clusterOf } from '../../jetstream/meta/cluster-of.ts';
import type { MonitorContext } from '../context.ts';
import { askDocument, askServer, reportHeader, requestSubject } from './ask-server.ts';
import { decodeConsumer, decodeServer, decodeStream } from './decode-facts.ts';
import type { ConsumerFacts, Report, ServerFacts, StreamFacts } from './facts.ts';
import { inTurns, itemsPerTurn } from './in-turns.ts';
import { assetsOfJsz, serverOfVarz } from './jsz-facts.ts';
import type { Member } from './roll-call.ts';

export const unreachableReason = 'it cannot be reached in the system account';

export const reportTimeoutMs = 6000;
export const reportBytesMax = 32 << 20;
export const assetsMax = 100_000;
/** Of /connz: the slow consumers are looked for among so many. */
const closedMax = 256;

const tooLarge = 'its report is too large';
const unreadable = 'its report cannot be read';

/** Takes the responses of one server. */
class Arrival {
  readonly streams: StreamFacts[] = [];
  readonly consumers: ConsumerFacts[] = [];
  server: ServerFacts | undefined;
  jsz: Json | undefined;
  error: string | undefined;
  private bytes = 0;
  private parts = 0;

  /** True: nothing more is to come. */
  take(payload: Buffer): boolean {
    this.bytes += payload.length;
    if (this.bytes > reportBytesMax) return this.fail(tooLarge);
    const { data, part, streams, consumers, facts } = parseObject(payload.toString()) ?? {};
    if (isObject(data)) {
      this.jsz = data;
      return true;
    }
    if (part !== this.parts++) return this.fail(unreadable);
    if (listOf(streams).length + listOf(consumers).length > itemsPerTurn)
      return this.fail(tooLarge);
    for (const one of listOf(streams)) this.add(decodeStream(one));
    for (const one of listOf(consumers)) this.add(decodeConsumer(one));
    if (isObject(facts)) this.server = decodeServer(facts);
    return this.server !== undefined || this.error !== undefined;
  }

  add(facts: StreamFacts | ConsumerFacts): void {
    if (this.streams.length + this.consumers.length >= assetsMax) this.fail(tooLarge);
    else if ('stream' in facts) this.consumers.push(facts);
    else this.streams.push(facts);
  }

  private fail(error: string): true {
    this.error = error;
    return true;
  }
}

/** A text says why there is none. */
export async function fetchReport(
  context: MonitorContext,
  { id, name }: Pick<Member, 'id' | 'name'>,
): Promise<Report | string> {
  const assigned = clusterOf(context.jetstream?.())?.meta.applied;
  const options = { accounts: true, streams: true, consumer: true, config: !assigned, limit: 1e6 };
  const question = {
    subject: requestSubject(id, 'JSZ'),
    payload: JSON.stringify(options),
    header: reportHeader,
  };
  const arrival = new Arrival();
  const outcome = await askServer(context, question, reportTimeoutMs, (part) => arrival.take(part));
  if (outcome === 'unasked') return unreachableReason;
  if (outcome === 'late') return `its report did not arrive within ${reportTimeoutMs / 1000} s`;
  if (arrival.jsz !== undefined) {
    const assets = assetsOfJsz(name, arrival.jsz, assigned);
    await inTurns(context.scheduler, untilFailed(assets, arrival), (facts) => arrival.add(facts));
    arrival.server = await fetchServer(context, id);
  }
  const { server, streams, consumers, error } = arrival;
  return error ?? (server === undefined ? unreadable : { server, streams, consumers });
}

function* untilFailed<Item>(items: Iterable<Item>, arrival: Arrival): Generator<Item> {
  for (const item of items) {
    if (arrival.error !== undefined) return;
    yield item;
  }
}

async function fetchServer(context: MonitorContext, id: string): Promise<ServerFacts | undefined> {
  const closedLast = { state: 1, sort: 'stop', auth: true, limit: closedMax };
  const [varz, healthz, closed] = await Promise.all([
    askDocument(context, requestSubject(id, 'VARZ'), {}),
    askDocument(context, requestSubject(id, 'HEALTHZ'), { details: true }),
    askDocument(context, requestSubject(id, 'CONNZ'), closedLast),
  ]);
  const unknown = { errors: [{ error: 'Its /healthz did not respond, or has too many errors' }] };
  return varz && serverOfVarz(varz, healthz ?? unknown, closed ?? {});
}
