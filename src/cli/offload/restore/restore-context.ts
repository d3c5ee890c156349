import type { OffloadOptions, Options } from '../../../options/types.ts';
import type { CommandHost } from '../command-host.ts';

export interface RestoreRequest {
  /** The id of the objects to copy. */
  readonly id: string;
  /** Undefined: as in the configuration. */
  readonly storeDir: string | undefined;
  /** Undefined: the original account. */
  readonly account: string | undefined;
  /** The name of the stream, if its server is running. The copy then goes to the quarantine, and the store is left alone. */
  readonly liveStream?: string;
  readonly allowsGaps: boolean;
  readonly skipsDamaged: boolean;
  /** The stream gets no `max_age`, `max_msgs` or `max_bytes`. */
  readonly liftsLimits: boolean;
  /** The limits may remove messages of which nobody knows whether the stream still had them. */
  readonly appliesLimits: boolean;
  /** The removals in the record are ignored. */
  readonly includesRemoved: boolean;
  /** The last sequence to restore. */
  readonly until: number | undefined;
  /** The names of objects to ignore, with or without their folders. */
  readonly excluded: readonly string[];
  /** How long the bucket may fail. */
  readonly timeoutMs: number;
}

export interface RestoreContext {
  readonly host: CommandHost;
  readonly options: Options;
  readonly settings: OffloadOptions;
  readonly request: RestoreRequest;
}
