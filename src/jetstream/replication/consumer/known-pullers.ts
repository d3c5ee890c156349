/**
 * The clients that pull from a consumer, as its group knows them. After a crash, the next leader ends their requests with the status
 * of a timeout. JavaScript's `consume()` pulls again only if that status says how much will not come, so the log has the largest
 * request of each client, in an entry of type `puller`. Too large a number only makes the client ask for more.
 *
 *     JSON: [reply subject, messages, bytes, whether it has pulled there repeatedly]
 */

import { countOf, listOf, parseJson, textOf } from '../../../base/foreign-json.ts';
import { type PullLeft, pendingStatus } from '../../consumer/leader/pull-request.ts';
import { withLine } from '../../consumer/leader/shown-header.ts';

export interface Puller extends PullLeft {
  /** Such a client may have a request on its way even if none waits. */
  readonly isSteady: boolean;
}

/** Beyond these, the oldest is forgotten. */
const waitingMax = 65_536;
export const pullersMax = 1024;

const single: PullLeft = { messages: 1, bytes: 0 };

export function putBounded<Value>(map: Map<string, Value>, reply: string, value: Value): void {
  if (!map.delete(reply) && map.size >= pullersMax) map.delete(map.keys().next().value!);
  map.set(reply, value);
}

const rowOf = (reply: string, { messages, bytes, isSteady }: Puller): unknown[] => [
  reply,
  Math.min(messages, Number.MAX_SAFE_INTEGER),
  Math.min(bytes, Number.MAX_SAFE_INTEGER),
  isSteady,
];

export const encodePuller = (reply: string, puller: Puller): Buffer =>
  Buffer.from(JSON.stringify(rowOf(reply, puller)));

/** The HTTP API must not take this timeout for the end of the stream. */
export const endedStatus = (left: PullLeft = single): Buffer =>
  withLine(pendingStatus(408, 'Request Timeout', left), 'Tnatsd-Unread: leader');

export class KnownPullers {
  /** Reply subjects of the pull requests that wait at the leader. */
  readonly waiting = new Set<string>();
  readonly sizes = new Map<string, Puller>();

  onWaiting(reply: string): void {
    const { waiting } = this;
    if (waiting.size >= waitingMax) waiting.delete(waiting.values().next().value!);
    waiting.add(reply);
  }

  onEnded(reply: string): void {
    this.waiting.delete(reply);
    if (this.sizes.get(reply)?.isSteady === false) this.sizes.delete(reply);
  }

  apply(entry: Buffer): void {
    this.applyRow(parseJson(entry.toString()));
  }

  private applyRow(row: unknown): void {
    const [reply, messages, bytes, isSteady] = listOf(row);
    const puller = { messages: countOf(messages), bytes: countOf(bytes), isSteady: !!isSteady };
    putBounded(this.sizes, textOf(reply), puller);
  }

  /** For a snapshot. Undefined if there is nothing. */
  encode(): unknown {
    if (this.waiting.size + this.sizes.size === 0) return undefined;
    return [[...this.waiting], [...this.sizes].map(([reply, puller]) => rowOf(reply, puller))];
  }

  restore(encoded: unknown): void {
    const [waiting, rows] = listOf(encoded);
    this.waiting.clear();
    this.sizes.clear();
    for (const reply of listOf(waiting)) this.onWaiting(textOf(reply));
    for (const row of listOf(rows)) this.applyRow(row);
  }
}
