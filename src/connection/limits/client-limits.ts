/**
 * The rate limits of one server, and the connections of users that have `max_connections`. It decides which buckets apply to a
 * connection: its user's, its account's, and one of its own if its listener has a limit.
 */
import { isDeepStrictEqual } from 'node:util';
import type { AuthUser } from '../../auth/auth-user.ts';
import type { RateLimit } from '../../auth/rate-limit.ts';
import type { Options } from '../../options/types.ts';
import type { Timer } from '../../platform/clock.ts';
import { excessClients } from '../account-members.ts';
import { closeReasons } from '../close-reason.ts';
import { Connection } from '../connection.ts';
import { connectionKinds } from '../kinds.ts';
import { Throttle } from './throttle.ts';
import { type BucketParts, TokenBucket } from './token-bucket.ts';

interface UserState {
  readonly key: string;
  readonly connections: Set<Connection>;
  bucket: TokenBucket | undefined;
  /** Runs while the user has no connection. Forgetting it sooner would let it refill its bucket by reconnecting. */
  forgetting: Timer | undefined;
}

export class ClientLimits {
  private readonly parts: BucketParts;
  private readonly users = new Map<string, UserState>();
  private readonly userOf = new Map<Connection, UserState>();
  /** By account or by connection. */
  private readonly bucketOf = new WeakMap<object, TokenBucket>();
  private readonly idle = new WeakSet<Connection>();

  constructor(parts: BucketParts) {
    this.parts = parts;
  }

  /** Whether the connection's user has more connections than it may have, this one included. */
  isOverLimit(connection: Connection): boolean {
    const max = connection.user?.quota?.maxConnections;
    return max !== undefined && (this.userOf.get(connection)?.connections.size ?? 0) > max;
  }

  /** An idle connection is an HTTP login without a request. Its caller logs in again by itself if it is closed. */
  setIdle(connection: Connection, isIdle: boolean): void {
    if (isIdle) this.idle.add(connection);
    else this.idle.delete(connection);
  }

  /** Closes idle connections of the same user, as far as they keep this one over the limit of the user or of its account. */
  replaceIdle(connection: Connection): void {
    if (connection.closed) return;
    const { account, kind } = connection;
    for (const other of this.userOf.get(connection)?.connections ?? []) {
      if (!this.isOverLimit(connection)) break;
      if (other !== connection && this.idle.has(other)) this.replace(other, connection);
    }
    let excess = kind === connectionKinds.client ? excessClients(account) : -1;
    for (const other of account.connections) {
      if (excess < 0) break;
      if (!(other instanceof Connection && this.idle.has(other))) continue;
      if (other.user?.name !== connection.user?.name) continue;
      this.replace(other, connection);
      excess--;
    }
  }

  private replace(old: Connection, next: Connection): void {
    const bucket = this.bucketOf.get(old);
    old.close(closeReasons.clientClosed);
    if (bucket === undefined || next.transport !== old.transport) return;
    // Otherwise two tokens that are used in turns would get a full allowance with each request.
    this.bucketOf.set(next, bucket);
    this.apply(next);
  }

  /** Call it whenever the connection's user, its account or the options have changed. */
  apply(connection: Connection): void {
    if (connection.closed) return;
    const { account, user, host } = connection;
    const state = this.join(connection, user);
    if (connection.kind !== connectionKinds.client) return;
    const buckets = [
      this.ownedBucket(connection, listenerLimit(connection, host.options)),
      state?.bucket,
      this.ownedBucket(account, account.limits.rateLimit),
    ].filter((bucket) => bucket !== undefined);
    if (buckets.length > 0) connection.throttle ??= new Throttle(connection);
    connection.throttle?.setBuckets(buckets);
  }

  onClosed(connection: Connection): void {
    connection.throttle?.stop();
    this.leave(connection);
  }

  /** At a shutdown, after all connections are closed. */
  close(): void {
    for (const { forgetting } of this.users.values()) forgetting?.clear();
  }

  private join(connection: Connection, user: AuthUser | undefined): UserState | undefined {
    if (user?.quota === undefined) {
      this.leave(connection);
      return undefined;
    }
    const { rateLimit } = user.quota;
    // Tokens of one user may match rules with different limits.
    const ofToken = user.verifiedToken === undefined ? [] : [user.quota];
    const key = JSON.stringify([user.account, user.name, ...ofToken]);
    if (this.userOf.get(connection)?.key !== key) this.leave(connection);
    let state = this.users.get(key);
    state ??= { key, connections: new Set(), bucket: undefined, forgetting: undefined };
    state.forgetting?.clear();
    state.bucket = this.renewed(state.bucket, rateLimit);
    state.connections.add(connection);
    this.users.set(key, state);
    this.userOf.set(connection, state);
    return state;
  }

  private leave(connection: Connection): void {
    const state = this.userOf.get(connection);
    if (state === undefined) return;
    this.userOf.delete(connection);
    state.connections.delete(connection);
    if (state.connections.size > 0) return;
    const { clock, timers } = this.parts;
    const keptMs = state.bucket?.refillMs(clock.monotonicMs()) ?? 0;
    if (keptMs <= 0) this.users.delete(state.key);
    else state.forgetting = timers.after(keptMs, () => this.users.delete(state.key));
  }

  private ownedBucket(owner: object, limit: RateLimit | undefined): TokenBucket | undefined {
    if (limit === undefined) return undefined;
    const bucket = this.renewed(this.bucketOf.get(owner), limit)!;
    this.bucketOf.set(owner, bucket);
    return bucket;
  }

  /** A reload keeps a bucket unless it changes its limit. */
  private renewed(
    bucket: TokenBucket | undefined,
    limit: RateLimit | undefined,
  ): TokenBucket | undefined {
    if (limit === undefined) return undefined;
    return isDeepStrictEqual(bucket?.limit, limit) ? bucket : new TokenBucket(limit, this.parts);
  }
}

function listenerLimit({ transport }: Connection, options: Options): RateLimit | undefined {
  if (transport === 'mqtt') return options.mqtt.rateLimit;
  if (transport === 'http') return options.httpApi.rateLimit;
  return transport === 'websocket' ? options.websocket.rateLimit : undefined;
}
