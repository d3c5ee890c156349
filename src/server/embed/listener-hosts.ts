import type { Options } from '../../options/types.ts';

/** The blocks that open a port and have a host of their own. Monitoring always follows the host of the clients. */
const blocks = ['websocket', 'mqtt', 'httpApi', 'cluster', 'gateway', 'leafNode'] as const;

/**
 * Gives the host of the clients to the listeners that have none, where nats-server would open all addresses. `typed` has the typed
 * options, with their defaults. Without a `host` among them, a listener that only a file or a text opens keeps its usual meaning.
 */
export function inheritHost(options: Options, typed: Readonly<Record<string, unknown>>): void {
  for (const name of blocks) {
    const follows = typed.host !== undefined || typed[name] !== undefined;
    if (follows && options[name].port !== 0) options[name].host ||= options.host;
  }
}
