/**
 * Traces from other servers that come back through an imported service. The trace of a message that crossed into
 * another account goes to a reply subject of that account, and from there to the requester's destination. The traces
 * themselves say how many will come: each has the number of servers that got the message next, and its own position on
 * the way (`1`, `1.2`). When all have arrived, the reply subject is not needed any more.
 */
import type { ServiceResponse } from '../account/service-responses.ts';
import { countOf, isText, listOf, objectOf, parseObject } from '../base/foreign-json.ts';

/** A server that the message reached, or this one. */
interface Hop {
  /** How many servers it went to from there; undefined: its trace is not here yet. */
  expected: number | undefined;
  readonly next: Map<string, Hop>;
}

/** Deeper or wider ones are not counted: their ways end with their threshold. */
const hopsMax = 10_000;
const hopTextMax = 1000;

export class TracedHops {
  private readonly root: Hop = { expected: 0, next: new Map() };
  private readonly ways: ServiceResponse[] = [];
  private count = 0;

  /** The way back of traces beyond a border. */
  addWay(way: ServiceResponse): void {
    this.ways.push(way);
  }

  /** The message goes to another server. */
  expectOne(): void {
    this.root.expected!++;
  }

  get expected(): number {
    return this.root.expected!;
  }

  /** A trace has come. `hop` and `hops` are what it says. */
  receive(hop: string, hops: number): void {
    let at = this.root;
    for (const name of hop.split('.')) {
      let next = at.next.get(name);
      if (next === undefined) {
        if (++this.count > hopsMax) return;
        next = { expected: undefined, next: new Map() };
        at.next.set(name, next);
      }
      at = next;
    }
    at.expected ??= hops;
    if (isComplete(this.root)) this.end();
  }

  end(): void {
    for (const way of this.ways.splice(0)) way.owner.remove(way);
  }
}

function isComplete({ expected, next }: Hop): boolean {
  if (expected !== next.size) return false;
  for (const hop of next.values()) if (!isComplete(hop)) return false;
  return true;
}

/** What the trace of another server says of its hops; undefined: it does not. */
export function hopsOf(payload: Buffer): { hop: string; hops: number } | undefined {
  const { request, hops } = parseObject(payload.toString('utf8')) ?? {};
  const [hop] = listOf(objectOf(objectOf(request).header)['Nats-Trace-Hop']);
  return isText(hop) && hop.length <= hopTextMax ? { hop, hops: countOf(hops) } : undefined;
}
