/** Everything that clients send to the leader of a stream, a consumer or the meta group. */

import { type HoldOrder, holdKey } from '../../deliver/holds.ts';
import { wireSubject } from '../../subject/tokens.ts';
import { storesDeadLetters } from '../config/check-feature-keys.ts';
import { letterSubject } from '../consumer/dead-letters/letter-target.ts';
import { newNames, oldNames } from '../consumer/leader/subject-names.ts';
import type { Stream } from '../local/stream.ts';
import { directGroup } from '../stream/direct/direct-get.ts';
import {
  type Assignment,
  accountOf,
  type ConsumerAssignment,
  type StreamAssignment,
} from './group/assignment.ts';

type Subjects = Pick<HoldOrder, 'label' | 'stored' | 'requests' | 'api' | 'system'>;

const streamApis = ['INFO', 'PURGE', 'SNAPSHOT', 'MSG.GET', 'MSG.DELETE', 'LEADER.STEPDOWN'];
const consumerApis = ['INFO', 'UNPIN', 'LEADER.STEPDOWN'];

export function keyOf(domain: string, assignment: Assignment): string {
  const consumer = assignment.kind === 'consumer' ? assignment.name : '';
  return holdKey(domain, accountOf(assignment), assignment.stream, consumer);
}

export function orderFor(domain: string, assignment: Assignment, isWide: boolean): HoldOrder {
  const subjects =
    assignment.kind === 'stream' ? ofStream(domain, assignment) : ofConsumer(domain, assignment);
  return { key: keyOf(domain, assignment), account: accountOf(assignment), isWide, ...subjects };
}

/** The meta leader also says that a stream or consumer does not exist, so any request may be for it. */
export function metaOrder(domain: string, isWide: boolean): HoldOrder {
  const subjects = { stored: [], requests: [], api: ['$JS.API.>'], system: [] };
  return { key: holdKey(domain), label: 'cluster', account: '', isWide, ...subjects };
}

/** The direct gets that `server` responds to for these streams, with one order for each account. */
export function readOrders(
  domain: string,
  server: string,
  streams: readonly Stream[],
): HoldOrder[] {
  const orders = new Map<string, HoldOrder & { requests: string[] }>();
  for (const { account, name, directGet } of streams) {
    const { requests } = directGet;
    if (requests.length === 0) continue;
    const order = orders.get(account.name) ?? {
      // No consumer has a blank in its name.
      key: holdKey(domain, account.name, name, `reads ${server}`),
      label: `direct gets in '${account.name}'`,
      account: account.name,
      stored: [],
      requests: [],
      api: [],
      system: [],
      isWide: false,
    };
    order.requests.push(...requests);
    orders.set(account.name, order);
  }
  return [...orders.values()];
}

function ofStream(domain: string, assignment: StreamAssignment): Subjects {
  const { config, stream } = assignment;
  const name = wireSubject(stream);
  const gets = config.allow_direct ? [name, `${name}.>`] : [];
  return {
    label: `stream '${accountOf(assignment)} > ${stream}'`,
    stored: (config.subjects ?? []).map((subject) => wireSubject(subject)),
    requests: gets.map((rest) => `$JS.API.DIRECT.GET.${rest} ${directGroup}`),
    api: [
      ...streamApis.map((api) => `$JS.API.STREAM.${api}.${name}`),
      // The leader of the stream creates the consumers of mirrors and sources.
      `$JS.API.CONSUMER.CREATE.${name}`,
      `$JS.API.CONSUMER.CREATE.${name}.>`,
    ],
    system: storesDeadLetters(config) ? [letterSubject(domain, accountOf(assignment), stream)] : [],
  };
}

function ofConsumer(domain: string, assignment: ConsumerAssignment): Subjects {
  const { config, stream, name } = assignment;
  const account = accountOf(assignment);
  const named = { account: { name: account, js: { domain } }, stream: { name: stream }, name };
  const [names, longNames] = [oldNames(named), newNames(named)];
  const takesAcks = config.ack_policy !== 'none' && config.ack_policy !== 'flow_control';
  return {
    label: `consumer '${account} > ${stream} > ${name}'`,
    stored: [],
    requests: [
      `$JS.API.CONSUMER.MSG.NEXT.${names}`,
      `$JS.API.CONSUMER.RESET.${names}`,
      ...(takesAcks ? [`$JS.ACK.${names}.*.*.*.*.*`, `$JS.ACK.${longNames}.*.*.*.*.>`] : []),
      ...(config.flow_control ? [`$JS.FC.${names}.*`, `$JS.FC.${longNames}.*`] : []),
    ],
    api: consumerApis.map((api) => `$JS.API.CONSUMER.${api}.${names}`),
    system: [],
  };
}
