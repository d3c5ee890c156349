/**
 * What servers tell each other about publishers. README.md has the table of all orders. They have this one form on every kind of
 * link: order-channel.ts carries it over routes and gateways, and leaf-lines.ts over a leaf node connection.
 */
import { isTexts, type Json, objectOf, textOf } from '../../base/foreign-json.ts';
import type { Connection } from '../../connection/connection.ts';
import type { BrakeOrder, HoldOrder } from '../../deliver/holds.ts';
import { markQueuePrefix } from '../../subject/subscription.ts';
import { isValidSubject } from '../../subject/validate.ts';

/** One message may carry several orders. */
export interface Orders {
  /** "Slow down": the publishers of these subjects are paused. */
  readonly brake?: BrakeOrder | undefined;
  /** "Wait": messages on these subjects wait for a new leader. */
  readonly hold?: HoldOrder | undefined;
  /** The cluster of leaf nodes that has to receive what is on its way there. */
  readonly drains?: string | undefined;
  /** Asks each receiver to confirm `hold` or `drains` under this name. */
  readonly id?: string | undefined;
  /** An `id`, or the key of a hold. */
  readonly confirms?: string | undefined;
  /** The keys of holds that can end. */
  readonly serves?: readonly string[] | undefined;
  /** The keys of the holds that the sender still has. */
  readonly asks?: readonly string[] | undefined;
  /** The Raft groups for which messages wait. */
  readonly needs?: readonly string[] | undefined;
}

/** What a server has to say of them at a leaf node connection. */
export interface LeafOrders extends Pick<Orders, 'id' | 'confirms' | 'serves'> {
  readonly brake?: Omit<BrakeOrder, 'account'> | undefined;
  readonly hold?: Pick<HoldOrder, 'key' | 'stored'> | undefined;
}

export interface ServerConnections {
  routeConnections(): Iterable<Connection>;
  outboundGateways(): Iterable<Connection>;
  leafConnections(): Iterable<Connection>;
}

/** How long a leader waits for servers outside its cluster to hold. */
export const confirmedMsMax = 1000;
const keyForm = /^\w{1,32}$/;

/** Each subject takes a subscription too. */
export const subjectBytesOf = (lines: readonly string[]): number =>
  lines.reduce((sum, line) => sum + line.length + 128, 0);

/** Leaves out each order that is not valid. */
export function decodeOrders(json: Json): Orders {
  const texts = (value: unknown): string[] | undefined => (isTexts(value) ? value : undefined);
  return {
    brake: decodeBrake(objectOf(json.brake)),
    hold: decodeHold(objectOf(json.hold)),
    drains: textOf(json.drains) || undefined,
    id: textOf(json.id) || undefined,
    confirms: textOf(json.confirms) || undefined,
    serves: texts(json.serves),
    asks: texts(json.asks),
    needs: texts(json.needs),
  };
}

/** A line is `subject` or `subject queue`. */
export function isValidLine(line: string): boolean {
  const [subject = '', queue = ''] = line.split(' ');
  return isValidSubject(subject) && !/\s/.test(queue) && !queue.startsWith(markQueuePrefix);
}

const areLines = (value: unknown): value is string[] => isTexts(value) && value.every(isValidLine);

function decodeBrake({ key, account, subjects, isUrgent }: Json): BrakeOrder | undefined {
  if (!keyForm.test(textOf(key)) || !isTexts(subjects)) return undefined;
  if (!subjects.every((one) => isValidSubject(one))) return undefined;
  return { key: textOf(key), account: textOf(account), subjects, isUrgent: isUrgent === true };
}

function decodeHold(json: Json): HoldOrder | undefined {
  const { stored, requests = [], api = [], system = [] } = json;
  const [key, label, account] = [textOf(json.key), textOf(json.label), textOf(json.account)];
  if (!keyForm.test(key) || !areLines(stored) || !areLines(requests)) return undefined;
  if (!areLines(api) || !areLines(system)) return undefined;
  const isWide = json.isWide === true;
  const order = { key, label, account, stored, requests, api, system, isWide };
  const leafCluster = textOf(json.leafCluster);
  return leafCluster === '' ? order : { ...order, leafCluster };
}
