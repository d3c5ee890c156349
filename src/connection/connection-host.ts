/**
 * The interface that a connection needs from its server. It is declared here and implemented by
 * server/, so that connections do not depend on the composition root.
 */
import type { Account } from '../account/account.ts';
import type { Options } from '../options/types.ts';
import type { Clock, Random, Timers } from '../platform/clock.ts';
import type { Logger } from '../platform/logger.ts';
import type { ServerInfo } from '../wire/info.ts';
import type { CloseReason } from './close-reason.ts';
import type { Connection } from './connection.ts';
import type { Faults } from './faults.ts';
import type { FlushQueue } from './flush-queue.ts';
import type { Guard } from './guard.ts';
import { type ByKind, emptyByKind } from './kind-counts.ts';

/** Server-wide counters; plain fields, read by monitoring. */
export interface ServerCounters {
  inMsgs: number;
  inBytes: number;
  outMsgs: number;
  outBytes: number;
  inClientMsgs: number;
  inClientBytes: number;
  outClientMsgs: number;
  outClientBytes: number;
  slowConsumers: number;
  readonly slowByKind: ByKind;
  staleConnections: number;
  readonly staleByKind: ByKind;
  stalledClients: number;
  totalConnections: number;
  /** Logins refused because the user's account is not among the pinned ones. */
  pinnedAccountFails: number;
}

/** All zero. */
export function emptyCounters(): ServerCounters {
  return {
    inMsgs: 0,
    inBytes: 0,
    outMsgs: 0,
    outBytes: 0,
    inClientMsgs: 0,
    inClientBytes: 0,
    outClientMsgs: 0,
    outClientBytes: 0,
    slowConsumers: 0,
    slowByKind: emptyByKind(),
    staleConnections: 0,
    staleByKind: emptyByKind(),
    stalledClients: 0,
    totalConnections: 0,
    pinnedAccountFails: 0,
  };
}

export type BindResult = 'ok' | 'tooManyConnections' | 'tooManyOfUser' | 'unknownAccount';

export interface ConnectionHost {
  readonly options: Options;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
  readonly flushQueue: FlushQueue;
  readonly faults: Faults;
  readonly counters: ServerCounters;
  /** Rate limits, and the connections of each user; see limits/client-limits.ts. */
  readonly clientLimits?: {
    apply(connection: Connection): void;
    setIdle(connection: Connection, isIdle: boolean): void;
    onClosed(connection: Connection): void;
  };
  readonly globalAccount: Account;
  readonly systemAccount: Account;
  readonly shuttingDown: boolean;
  readonly serverName: string;
  /** Name of the cluster this server belongs to; cluster-scoped mappings ask for it. */
  readonly clusterName: string;
  /** Other clusters, the nearest first; absent without gateways. */
  readonly otherClusters?: readonly string[] | undefined;
  /** False when this very line was logged within the last second. */
  mayLog(line: string): boolean;
  /** A copy of the INFO of this server, without the fields of one client. */
  copyInfo(): ServerInfo;
  /**
   * Binds the connection to the named account ('' is the global one) and applies its limits. Fails
   * if that account has reached its connection limit.
   */
  bindAccount(connection: Connection, accountName: string): BindResult;
  /** For the permissions that the connection has now. Null if they need none after all. */
  guardOf(connection: Connection): Guard | null;
  /** The connection is closed for the server; called once, before its socket ends. */
  onConnectionClosed(connection: Connection, reason: CloseReason): void;
  /** The first CONNECT of a client was accepted. */
  onConnected(connection: Connection): void;
}
