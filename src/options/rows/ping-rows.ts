/** `ping_interval` and `ping_max` of the blocks for routes, gateways and leaf nodes. */

import { formatDuration } from '../../base/duration.ts';
import { readDuration } from '../read/readers.ts';
import type { OptionRow } from './option-row.ts';
import { factsOf, intRow } from './row-makers.ts';

interface Pinged {
  pingIntervalNs: bigint;
  maxPingsOut: number;
}

/** `most`: a longer interval gets a warning. `block` and `links` are how that calls them. */
export function pingRows<Target>(
  of: (target: Target) => Pinged,
  links: string,
  most?: { readonly block: string; readonly ns: bigint },
): OptionRow<Target>[] {
  const byDefault = 'as at the top level';
  const max = most && formatDuration(most.ns);
  return [
    {
      keys: ['ping_interval'],
      shape: 'duration',
      ...factsOf({
        doc: `How often ${links} are pinged${max ? `; at most ${max}` : ''}.`,
        byDefault,
      }),
      read: (context, node, target) => {
        const ns = readDuration(context, 'ping_interval', node);
        of(target).pingIntervalNs = ns;
        if (most !== undefined && ns > most.ns)
          context.warn(
            node,
            `${most.block} 'ping_interval' will reset to ${max} which is the max for ${links}`,
          );
      },
    },
    intRow(
      ['ping_max'],
      { doc: 'Unanswered pings before the connection is closed.', byDefault },
      (target: Target, value) => {
        of(target).maxPingsOut = value;
      },
    ),
  ];
}
