/** What streams, consumers and their parts see of their account (local/js-account.ts). */

import type { Account } from '../../account/account.ts';
import type { Nuid } from '../../base/nuid.ts';
import type { InternalClient } from '../../deliver/internal-client.ts';
import type { StoredDelivery } from '../../deliver/stored-delivery.ts';
import type { FileStoreParts, StoreEncryption } from '../../store/file/store-parts.ts';
import type { StreamStore } from '../../store/stream-store.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import type { ApiError } from '../errors/api-error.ts';
import type { AccountLife } from './account-life.ts';
import type { InterestWatch } from './interest-watch.ts';
import type { JetStreamContext } from './jetstream-context.ts';
import type { JetStreamHost } from './jetstream-host.ts';
import type { LetterTarget } from './letter-targets.ts';

export interface AccountContext {
  readonly name: string;
  readonly account: Account;
  readonly js: JetStreamContext;
  readonly host: JetStreamHost;
  readonly life: AccountLife;
  readonly client: InternalClient;
  readonly delivery: StoredDelivery;
  readonly interest: InterestWatch;
  readonly ids: Nuid;
  /** The streams that lead here and store dead letters, by their names. */
  readonly letterTargets: Map<string, LetterTarget>;
  /** Of its files; undefined: none. */
  readonly encryption: StoreEncryption | undefined;
  /** Of a stream as it is, or is about to be, on whatever server. */
  configOf(stream: string): StreamConfig | undefined;
  /** The same of all its streams. */
  configs(): Iterable<StreamConfig>;
  readonly usage: {
    /** Why a record of so many bytes may not be stored; undefined: it may. */
    mayStore(stream: StoringStream, bytes: number): ApiError | undefined;
    hasRoomFor(stream: StoringStream, bytes: number): boolean;
  };
  /** What the file store of a stream is given. */
  storeParts(stream: string): FileStoreParts;
  /** Returns the number of receivers. `header` is a complete block. */
  publish(subject: string, payload: Buffer, header?: Buffer, reply?: string): number;
  publishJson(subject: string, document: object): number;
  /** A small file beside a stream's definition; undefined when it is not there. */
  readSideFile(stream: string, name: string): Promise<Buffer | undefined>;
}

export interface StoringStream {
  readonly config: StreamConfig;
  readonly store: StreamStore;
}
