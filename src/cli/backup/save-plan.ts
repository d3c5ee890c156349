/**
 * The order in which streams are saved. Each stream is saved as it is at one moment, and these moments must fit together:
 *
 * | Link | First | Otherwise |
 * | --- | --- | --- |
 * | dead letters | the stream of the consumer | a letter is in neither stream |
 * | a copy of a stream that keeps its messages | the copy | the copy is ahead of its origin |
 * | a handover: a copy of a work queue or interest stream | the origin | a message that has moved is in neither stream |
 *
 * A handover is also paused between the two moments (copy-pause.ts), so that its copy does not get ahead. Where links form a ring, the
 * later rows give way. A handover that gives way is still safe, because its pause then waits until no message is on its way.
 *
 * This is pure, and its cases are in save-plan.test.ts.
 */
import { type Json, listOf, objectOf, textOf } from '../../base/foreign-json.ts';
import { deadLetterPrefix, deadLetterRoot } from '../../jetstream/config/feature-keys.ts';
import { subjectsCollide } from '../../subject/match.ts';
import { type Configured, linksOf } from './stream-order.ts';

export interface Planned extends Configured {
  /** It is the same object for all streams of one account and domain. */
  readonly login: object;
  readonly hasConsumers: boolean;
}

/** An origin that removes a message when its copies have it. */
export interface Handover<Item> {
  readonly origin: Item;
  readonly copies: readonly Item[];
}

/** Streams that are linked with each other, and with no others. */
export interface SaveGroup<Item> {
  readonly streams: readonly Item[];
  readonly handovers: readonly Handover<Item>[];
}

type Pair<Item> = readonly [first: Item, second: Item];

/** nats-server 2.14 has this API level. Mirrors and sources of older servers acknowledge nothing. */
const handoverLevel = 4;

export const knowsHandovers = ({ config }: Configured): boolean =>
  Number(objectOf(config.metadata)['_nats.level']) >= handoverLevel;

export function planSaves<Item extends Planned>(items: readonly Item[]): SaveGroup<Item>[] {
  const links = [...copiesByOrigin(items)].map(([origin, copies]) => ({ origin, copies }));
  const handsOver = ({ origin }: Handover<Item>): boolean =>
    origin.config.retention !== 'limits' && knowsHandovers(origin);
  const handovers = links.filter(handsOver);
  const pairs: Pair<Item>[] = [
    ...letterPairs(items),
    ...links
      .filter((link) => !handsOver(link))
      .flatMap(({ origin, copies }) => copies.map((copy) => [copy, origin] as const)),
    ...handovers.flatMap(({ origin, copies }) => copies.map((copy) => [origin, copy] as const)),
  ];
  const groupOf = groupsOf(items, pairs);
  const streams = groupBy(inOrder(items, pairs), (item) => groupOf.get(item));
  const byGroup = groupBy(handovers, ({ origin }) => groupOf.get(origin));
  return [...streams].map(([key, streams]) => ({ streams, handovers: byGroup.get(key) ?? [] }));
}

/** An external origin may be in any account, so every stream with its name counts. */
function copiesByOrigin<Item extends Planned>(items: readonly Item[]): Map<Item, Item[]> {
  const byName = groupBy(items, ({ stream }) => stream);
  const copies = new Map<Item, Item[]>();
  for (const copy of items) {
    const origins = linksOf(copy.config).flatMap(({ name, external }) =>
      (byName.get(textOf(name)) ?? []).filter(({ login }) => external || login === copy.login),
    );
    for (const origin of new Set(origins)) if (origin !== copy) append(copies, origin, copy);
  }
  return copies;
}

/** Reading the settings of all consumers would take long, so any consumer counts as one with dead letters. */
function letterPairs<Item extends Planned>(items: readonly Item[]): Pair<Item>[] {
  return items
    .filter(({ config }) => stores(config, deadLetterRoot))
    .flatMap((target) =>
      items
        .filter((one) => one !== target && one.login === target.login && one.hasConsumers)
        .filter(({ stream }) => stores(target.config, deadLetterPrefix(stream, '*')))
        .map((one) => [one, target] as const),
    );
}

const stores = ({ subjects }: Json, prefix: string): boolean =>
  listOf(subjects).some((subject) => subjectsCollide(textOf(subject), `${prefix}>`));

/** A pair that contradicts earlier ones is left out. A stream comes as late as it can, which keeps the pauses short. */
function inOrder<Item>(items: readonly Item[], pairs: readonly Pair<Item>[]): Item[] {
  const before = new Map<Item, Item[]>();
  const awaited = new Set<Item>();
  for (const [first, second] of pairs) {
    if (reachedFrom([first], before).has(second)) continue;
    append(before, second, first);
    awaited.add(first);
  }
  const lasts = items.filter((item) => !awaited.has(item));
  return [...reachedFrom(lasts, before)];
}

/** Each item comes after those that it leads to, unless they form a ring. */
function reachedFrom<Item>(starts: readonly Item[], next: Map<Item, Item[]>): Set<Item> {
  const seen = new Set<Item>();
  const reached = new Set<Item>();
  const visit = (item: Item): void => {
    if (seen.has(item)) return;
    seen.add(item);
    for (const other of next.get(item) ?? []) visit(other);
    reached.add(item);
  };
  for (const item of starts) visit(item);
  return reached;
}

/** Maps each item to one member of its group. */
function groupsOf<Item>(items: readonly Item[], pairs: readonly Pair<Item>[]): Map<Item, Item> {
  const neighbours = new Map<Item, Item[]>();
  for (const [first, second] of pairs) {
    append(neighbours, first, second);
    append(neighbours, second, first);
  }
  const groupOf = new Map<Item, Item>();
  for (const item of items) {
    if (groupOf.has(item)) continue;
    for (const member of reachedFrom([item], neighbours)) groupOf.set(member, item);
  }
  return groupOf;
}

function groupBy<Key, Value>(
  values: readonly Value[],
  keyOf: (value: Value) => Key,
): Map<Key, Value[]> {
  const groups = new Map<Key, Value[]>();
  for (const value of values) append(groups, keyOf(value), value);
  return groups;
}

function append<Key, Value>(lists: Map<Key, Value[]>, key: Key, value: Value): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [value]);
  else list.push(value);
}
