/** A topic filter in the words of NATS. */

import { splitTokens } from '../../subject/tokens.ts';
import { isInsertableSubject } from '../../subject/validate.ts';
import type { Channel } from '../channel.ts';
import { isSendable } from '../message/headers.ts';
import { percentEncoded } from '../message/property-lines.ts';
import { isStrict } from '../mqtt-host.ts';
import { prefixes } from '../stored/names.ts';
import { type SubscribeOptions, sharePrefix } from '../wire/subscribe.ts';
import { literalTokens, subjectOfFilter } from '../wire/topic.ts';

export interface FilterName {
  /** It may have the `literalTokens` of wire/topic.ts. */
  readonly subject: string;
  /** The queue group of a shared subscription; else empty. */
  readonly group: string;
}

export interface Filter extends FilterName, SubscribeOptions {}

/** One NATS subscription, and with QoS 1 or 2 one filter of a consumer. */
export interface FilterPart {
  readonly sid: string;
  readonly group: string;
  /** What it matches, with `literalTokens`. */
  readonly pattern: string;
  /** What it listens on: more than `pattern` if that has such tokens. */
  readonly subject: string;
}

export const keyOf = ({ subject, group }: FilterName): string =>
  group === '' ? subject : `${subject} $${group}`;

/** `a/#` matches `a` too, which takes a second subscription. */
export function partsOf(filter: FilterName): FilterPart[] {
  const { subject, group } = filter;
  const first = partOf(subject, group, keyOf(filter));
  if (!subject.endsWith('.>')) return [first];
  const above = { subject: subject.slice(0, -2), group };
  return [first, partOf(above.subject, group, `${keyOf(above)} fwc`)];
}

function partOf(pattern: string, group: string, sid: string): FilterPart {
  return { sid, group, pattern, subject: widened(pattern) };
}

const literals = Object.values(literalTokens);

/** No subscription of NATS matches only the token `*` or `>`. */
export function widened(pattern: string): string {
  if (!pattern.includes('/%')) return pattern;
  return splitTokens(pattern)
    .map((token) => (literals.includes(token) ? '*' : token))
    .join('.');
}

/** All members of a shared subscription use its consumer, or a message would reach the group twice. */
export const needsConsumer = ({ qos, group }: Filter): boolean => qos > 0 || group !== '';

export const isInternal = ({ subject }: FilterName): boolean => subject.startsWith(prefixes.all);

export function isUsable({ subject, group }: FilterName): boolean {
  return isSendable(subject) && isInsertableSubject(subject) && /^[\w.%-]*$/.test(group);
}

/** Undefined: it is no filter. Where the standard does not count, `a+` is a literal, as in nats-server. */
export function parseFilter(text: string, { v5, host }: Channel): FilterName | undefined {
  const strictly = isStrict(host.options, v5);
  const [, name = '', rest = ''] = text.startsWith(sharePrefix)
    ? (/^\$share\/([^/+#]+)\/(.+)$/s.exec(text) ?? [])
    : ['', '', text];
  if (rest === '' || ((v5 || strictly) && /[^/][+#]|[+#][^/]/.test(rest))) return undefined;
  const filter = { subject: subjectOfFilter(rest, strictly), group: percentEncoded(name) };
  return isUsable(filter) ? filter : undefined;
}

export function sharedPartsOf(filters: Iterable<Filter>): FilterPart[] {
  return [...filters].filter(({ group }) => group !== '').flatMap(partsOf);
}
