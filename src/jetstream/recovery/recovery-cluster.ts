import type { RecoveryServer } from './recovery-protocol.ts';

/** What the requests of a recovery need of a cluster. */
export interface RecoveryCluster {
  servers(account: string, stream: string): RecoveryServer[];
  /** Whether the cluster remembers that it has deleted this stream, or has moved it off this server. */
  hasTombstone(account: string, stream: string, createdNs: bigint): boolean;
  /** Has the files of this name compared with the assignments, which offers them to the meta leader. */
  revisit(account: string, stream: string): void;
  adoptionError(): string | undefined;
  /** Whether the only replica of the stream is assigned to this server, and its files are gone. */
  isMissing(account: string, stream: string): boolean;
  /** Whether this server reports that the stream may have lost data. */
  mayHaveLost(account: string, stream: string): boolean;
  /** Ends both. A stream without files begins again empty. Rejects with the reason why that has failed. */
  acceptLoss(account: string, stream: string): Promise<void>;
}
