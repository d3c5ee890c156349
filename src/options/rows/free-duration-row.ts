import { readFreeDuration } from '../read/free-readers.ts';
import { readDuration } from '../read/readers.ts';
import { unquotedMinutes } from '../read/value-words.ts';
import type { OptionRow } from './option-row.ts';
import { type Facts, factsOf } from './row-makers.ts';

/** A duration that only tnatsd has. Another number than `15m` is seconds and earns a warning, as in `durationRow`; `warning` replaces its text. */
export function freeDurationRow<Target>(
  keys: OptionRow<Target>['keys'],
  facts: Facts,
  set: (target: Target, ns: bigint) => void,
  warning?: string,
): OptionRow<Target> {
  return {
    keys,
    shape: { oneOf: ['free duration', 'integer'] },
    ...factsOf(facts),
    read: (context, node, target) => {
      const isSeconds = typeof node.value === 'bigint' && unquotedMinutes(node) === undefined;
      set(
        target,
        isSeconds ? readDuration(context, keys[0], node, warning) : readFreeDuration(node),
      );
    },
  };
}
