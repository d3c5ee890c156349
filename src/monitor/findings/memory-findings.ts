/** Warns before the system or V8 ends a server for its use of memory. */
import type { ServerFacts } from '../survey/facts.ts';
import { type Finding, finding } from './finding.ts';
import { sizeText } from './wording.ts';

const limits = [
  {
    fact: 'memory',
    share: 0.9,
    name: 'its memory limit',
    remedy:
      'Give the container or machine more memory and raise GOMEMLIMIT if it is set, or reduce memory streams, connections and messages in flight.',
  },
  {
    fact: 'heap',
    // V8 gives up before the limit if collections free too little.
    share: 0.75,
    name: "the limit of V8's heap",
    remedy:
      'Reduce subscriptions and consumers, or restart the server with more memory. With the npm package, also raise the limit with NODE_OPTIONS=--max-old-space-size=<MiB>.',
  },
] as const;

const beforeRestart =
  'A restart empties memory streams with one replica, so give them three replicas first, or move their messages to a stream in files.';

export function* memoryFindings(server: string, facts: ServerFacts): Generator<Finding> {
  for (const { fact, share, name, remedy } of limits) {
    const { used = 0, max = 0 } = facts[fact] ?? {};
    if (max === 0 || used < max * share) continue;
    const cause = `The server ${server} uses ${Math.floor((used * 100) / max)} % of ${name}: ${sizeText(used)} of ${sizeText(max)}.`;
    yield finding('memory_near_limit', { server }, cause, `${remedy} ${beforeRestart}`);
  }
}
