/**
 * Which connections lead to which server, and which of them carries an account. A server is reached by a pool of
 * connections, over which accounts are spread by a hash of their names, so that all servers agree; some accounts
 * have connections of their own. A server that knows no pool has one connection for everything.
 */
import { wireSubject } from '../../subject/tokens.ts';
import type { Route } from './route.ts';

/** The place of an account in a pool of `size`: FNV-1a of its name. */
export function poolIndexOf(accountName: string, size: number): number {
  if (size <= 1) return 0;
  let hash = 0x811c9dc5;
  const bytes = wireSubject(accountName);
  for (let i = 0; i < bytes.length; i++) hash = Math.imul(hash ^ bytes.charCodeAt(i), 0x01000193);
  return (hash >>> 0) % size;
}

/** Another server of the cluster. */
export class RemoteServer {
  readonly id: string;
  readonly pool: (Route | undefined)[];
  /** The size that it has configured; ours may differ. */
  poolSize = 0;

  constructor(id: string, size: number) {
    this.id = id;
    this.pool = new Array<Route | undefined>(size).fill(undefined);
  }

  get routes(): Route[] {
    return this.pool.filter((matched) => matched !== undefined);
  }
}

export class RouteTable {
  readonly servers = new Map<string, RemoteServer>();
  /** Accounts that have connections of their own, by name, with those to each server. */
  readonly dedicated = new Map<string, Map<string, Route>>();
  /** Another server is moving these to connections of their own: the pool brings old interest only. */
  readonly moving = new Set<string>();
  /** What this server has configured, at least 1. */
  poolSize = 1;

  /** Connections of pools. */
  *pooled(): Iterable<Route> {
    for (const server of this.servers.values()) yield* server.routes;
  }

  *all(): Iterable<Route> {
    yield* this.pooled();
    for (const routes of this.dedicated.values()) yield* routes.values();
  }

  /** One connection to each server. */
  *firsts(): Iterable<Route> {
    for (const { pool } of this.servers.values()) {
      const first = pool.find((matched) => matched !== undefined);
      if (first !== undefined) yield first;
    }
  }

  /** The connection that carries the account to that server. */
  carrier(server: RemoteServer | undefined, accountName: string): Route | undefined {
    const own = server && this.dedicated.get(accountName)?.get(server.id);
    if (own !== undefined || server === undefined) return own;
    const [first] = server.pool;
    if (first?.noPool === true) return first;
    if (this.dedicated.has(accountName)) return undefined;
    return server.pool[poolIndexOf(accountName, this.poolSize)];
  }

  /** Those over which interest of an account is told. */
  *carriers(accountName: string): Iterable<Route> {
    for (const server of this.servers.values()) {
      const matched = this.carrier(server, accountName);
      if (matched !== undefined) yield matched;
    }
    // A connection of its own may stand before the pool does.
    for (const [id, matched] of this.dedicated.get(accountName) ?? []) {
      if (!this.servers.has(id)) yield matched;
    }
  }

  carries(matched: Route, accountName: string): boolean {
    if (matched.accountName !== '') return matched.accountName === accountName;
    if (matched.noPool) return true;
    if (this.dedicated.has(accountName)) return false;
    return poolIndexOf(accountName, this.poolSize) === matched.poolIndex;
  }
}
