/**
 * Hot: tells the group who pulls from its leader (known-pullers.ts). That happens at the end of a turn, so a request that is served
 * at once costs no op, and a client that keeps pulling costs one entry in all.
 */
import { LazySet } from '../../../base/lazy-collections.ts';
import { entryTypes } from '../../../raft/entry-list.ts';
import type { WaitingRequest } from '../../consumer/leader/wait-queue.ts';
import { encodeRequest } from './consumer-ops.ts';
import { encodePuller, type KnownPullers, type Puller, putBounded } from './known-pullers.ts';

const betweenPullsMax = 64;

export class PullReports {
  /** How many pull requests wait, by reply subject. */
  readonly requests = new Map<string, number>();
  /** The sizes of recent requests. */
  readonly sizes: Map<string, Puller>;
  /** Reply subjects that the group was told of, and those for which that may not be right any more. */
  private readonly reported: Set<string>;
  private readonly changed: Set<string>;
  /** Clients that keep pulling, and have no request waiting. The next one is about to come, so the group is not woken for that. */
  private readonly betweenPulls = new LazySet<string>();
  private readonly propose: (op: Buffer, type?: number) => void;

  constructor(inherited: KnownPullers, propose: PullReports['propose']) {
    this.reported = new Set(inherited.waiting);
    this.changed = new Set(inherited.waiting);
    this.sizes = new Map([...inherited.sizes].filter(([, { isSteady }]) => isSteady));
    this.propose = propose;
  }

  onRequest({ reply, left, bytesLeft, heartbeatMs }: WaitingRequest): void {
    const known = this.sizes.get(reply);
    const isSteady = known !== undefined && heartbeatMs > 0;
    if (known?.isSteady === isSteady && known.messages >= left && known.bytes >= bytesLeft) return;
    const messages = Math.max(left, known?.messages ?? 0);
    const puller = { messages, bytes: Math.max(bytesLeft, known?.bytes ?? 0), isSteady };
    putBounded(this.sizes, reply, puller);
    if (isSteady) this.propose(encodePuller(reply, puller), entryTypes.puller);
  }

  onWaiting(reply: string, by: 1 | -1): void {
    const count = (this.requests.get(reply) ?? 0) + by;
    if (count > 0) this.requests.set(reply, count);
    else this.requests.delete(reply);
    this.betweenPulls.delete(reply);
    if (count > 0 === this.reported.has(reply)) this.changed.delete(reply);
    else if (count > 0 || !this.sizes.get(reply)?.isSteady) this.changed.add(reply);
    else this.betweenPulls.add(reply);
    if (this.betweenPulls.size > betweenPullsMax) this.makeExact();
  }

  /** Makes the next `flush` report all requests that have ended. */
  makeExact(): void {
    for (const reply of this.betweenPulls) this.changed.add(reply);
    this.betweenPulls.clear();
  }

  flush(): void {
    if (this.changed.size === 0) return;
    for (const reply of this.changed) {
      const waits = !this.reported.delete(reply);
      this.propose(encodeRequest(waits ? 'waits' : 'waitsNoMore', reply));
      if (!waits) continue;
      this.reported.add(reply);
      const puller = this.sizes.get(reply);
      if (puller?.isSteady === false && (puller.messages > 1 || puller.bytes > 0))
        this.propose(encodePuller(reply, puller), entryTypes.puller);
    }
    this.changed.clear();
  }
}
