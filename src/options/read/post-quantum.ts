/** A post-quantum key in a configuration is refused for what it is, wherever it stands: other texts would call it invalid. */

import { hasPostQuantumHeader, isPostQuantumKey, noPostQuantum } from '../../auth/algorithms.ts';
import type { ConfNode } from '../../conf/node.ts';
import { isConfArray, isConfMap } from '../../conf/node.ts';
import { ConfigError } from './parse-context.ts';

/** Throws ConfigError. */
export function refusePostQuantum(node: ConfNode): void {
  const { value } = node;
  if (typeof value === 'string') {
    if (isPostQuantumKey(value) || hasPostQuantumHeader(value))
      throw new ConfigError(node, noPostQuantum);
  } else if (isConfArray(value)) for (const item of value.items) refusePostQuantum(item);
  else if (isConfMap(value)) for (const entry of value.entries.values()) refusePostQuantum(entry);
}
