/** Interest as gateways tell it each other: `RS+ account subject [queue 1]`, `RS- account subject [queue]`. */

import { utf8FromLatin1 } from '../../base/go-json.ts';
import type { Subscription } from '../../subject/subscription.ts';
import type { Interest } from '../announced-interest.ts';

/** The weight of a queue group says nothing between clusters. */
export function encodeInterest({ account, subject, queue, count }: Interest): string {
  const group = queue === '' ? '' : ` ${queue}${count > 0 ? ' 1' : ''}`;
  return `RS${count > 0 ? '+' : '-'} ${account.wireName} ${subject}${group}\r\n`;
}

/** A line that came. */
export interface RemoteInterest {
  readonly accountName: string;
  readonly subject: string;
  readonly queue: string;
  /** Tells it from the others of this gateway. */
  readonly key: string;
}

/** Undefined for what makes no sense. */
export function decodeInterest(added: boolean, line: string): RemoteInterest | undefined {
  const parts = line.split(/[ \t]+/);
  const [wireName = '', subject = '', queue = ''] = parts;
  const accountName = utf8FromLatin1(wireName);
  const lengths = added ? [2, 4] : [2, 3];
  if (!lengths.includes(parts.length) || accountName === '' || subject === '') return undefined;
  return { accountName, subject, queue, key: `${accountName} ${subject} ${queue}` };
}

/** Of a subscription whose sid is the `key` of its line. */
export function accountNameOf({ sid, subject, queue }: Subscription): string {
  return sid.slice(0, -(subject.length + queue.length + 2));
}
