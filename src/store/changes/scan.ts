/** One pass over the messages of a stream, staged ones included. In a file store it reads the indexes of blocks where it can. */
import type { Turns } from '../../platform/work-turns.ts';
import type { FilterSet } from '../filter-set.ts';
import type { Steps } from './change-line.ts';
import type { StagedStream } from './staged-stream.ts';
import type { FoundMsg } from './store-backend.ts';

/**
 * Visits the messages from `from` on and below `bound.end`, which may change meanwhile. `visit` may return things to wait for. The
 * pass ends in the turn in which it finds no more messages.
 */
export type Scan = (
  from: number,
  bound: { readonly end: number },
  visit: (msg: FoundMsg) => Iterable<Promise<unknown>, void, void> | undefined,
) => Steps;

export function scanOf(stream: StagedStream, all: FilterSet, turns: Turns): Scan {
  return function* (from, bound, visit) {
    for (let at = from, visited = 0; at < bound.end;) {
      const result = stream.next(at, bound.end, all);
      if (result === 'none') return;
      at = stream.found.sequence;
      if (result === 'cold') {
        yield stream.applied.load();
        continue;
      }
      at++;
      const waits = visit(stream.found);
      if (waits !== undefined) yield* waits;
      if (++visited % turns.share === 0) yield turns.next();
    }
  };
}
