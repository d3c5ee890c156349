/** A topic filter in the words of NATS. */

import { isInsertableSubject } from '../../subject/validate.ts';
import { isSendable } from '../message/headers.ts';
import { percentEncoded } from '../message/property-lines.ts';
import { prefixes } from '../stored/names.ts';
import { type SubscribeOptions, sharePrefix } from '../wire/subscribe.ts';
import { subjectOfFilter } from '../wire/topic.ts';

export interface FilterName {
  readonly subject: string;
  /** The queue group of a shared subscription; else empty. */
  readonly group: string;
}

export interface Filter extends FilterName, SubscribeOptions {}

/** One NATS subscription, and with QoS 1 or 2 one consumer. */
export interface FilterPart extends FilterName {
  readonly sid: string;
}

export const keyOf = ({ subject, group }: FilterName): string =>
  group === '' ? subject : `${subject} $${group}`;

/** `a/#` matches `a` too, which takes a second subscription. */
export function partsOf(filter: FilterName): FilterPart[] {
  const { subject, group } = filter;
  const parts = [{ subject, group, sid: keyOf(filter) }];
  if (!subject.endsWith('.>')) return parts;
  const above = { subject: subject.slice(0, -2), group };
  return [...parts, { ...above, sid: `${keyOf(above)} fwc` }];
}

/** All members of a shared subscription use its consumer, or a message would reach the group twice. */
export const needsConsumer = ({ qos, group }: Filter): boolean => qos > 0 || group !== '';

export const isInternal = ({ subject }: FilterName): boolean => subject.startsWith(prefixes.all);

export function isUsable({ subject, group }: FilterName): boolean {
  return isSendable(subject) && isInsertableSubject(subject) && /^[\w.%-]*$/.test(group);
}

/** Undefined: it is no filter. For 3.1.1 `$share/…` is an ordinary one, and `a+` a literal, as in nats-server. */
export function parseFilter(text: string, v5: boolean): FilterName | undefined {
  const isShared = v5 && text.startsWith(sharePrefix);
  const [, name = '', rest = ''] = isShared
    ? (/^\$share\/([^/+#\r\n]+)\/(.+)$/s.exec(text) ?? [])
    : ['', '', text];
  if (rest === '' || (v5 && /[^/][+#]|[+#][^/]/.test(rest))) return undefined;
  const filter = { subject: subjectOfFilter(rest) ?? '', group: percentEncoded(name) };
  return isUsable(filter) ? filter : undefined;
}
