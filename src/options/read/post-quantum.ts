/** A post-quantum key in a configuration is refused for what it is, wherever it stands: other texts would call it invalid. */

import { hasPostQuantumHeader, isPostQuantumKey, noPostQuantum } from '../../auth/algorithms.ts';
import type { ConfNode } from '../../conf/node.ts';
import { isConfArray, isConfMap } from '../../conf/node.ts';
import type { Pieces } from '../../platform/work-turns.ts';
import type { ParseContext } from './parse-context.ts';

/** Notes an error for the first one at or below `node`. Returns whether there is one. */
export function* refusePostQuantum(context: ParseContext, node: ConfNode): Pieces<boolean> {
  const { value } = node;
  if (context.countStep()) yield;
  if (typeof value === 'string' && (isPostQuantumKey(value) || hasPostQuantumHeader(value))) {
    context.error(node, noPostQuantum);
    return true;
  }
  const below = isConfMap(value) ? value.entries.values() : isConfArray(value) ? value.items : [];
  for (const one of below) if (yield* refusePostQuantum(context, one)) return true;
  return false;
}
