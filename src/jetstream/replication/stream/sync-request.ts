/** What a member that lacks messages sends to `$JSC.SYNC`. */
import { countOf, parseObject, textOf } from '../../../base/foreign-json.ts';

/** Either side gives up after so long without a word. */
export const syncSilenceMs = 5000;

export interface SyncRequest {
  readonly peer: string;
  readonly first_seq: number;
  readonly last_seq: number;
  readonly delete_ranges: boolean;
  readonly min_applied: number;
  /** Of that entry. Only tnatsd tells it, and understands corrections. */
  readonly min_term: number | undefined;
  /** It understands op-pack.ts. */
  readonly packs: boolean;
  /** It takes the stubs of a stream with this offload id. */
  readonly stubs_of: string | undefined;
}

/** Undefined: it is none. */
export function decodeSyncRequest(body: Buffer): SyncRequest | undefined {
  const json = parseObject(body.toString('utf8'));
  return (
    json && {
      peer: textOf(json.peer),
      first_seq: countOf(json.first_seq),
      last_seq: countOf(json.last_seq),
      delete_ranges: json.delete_ranges === true,
      min_applied: countOf(json.min_applied),
      min_term: json.min_term === undefined ? undefined : countOf(json.min_term),
      packs: json.packs === true,
      stubs_of: textOf(json.stubs_of) || undefined,
    }
  );
}

export const leaderlessSubject = (syncSubject: string): string => `${syncSubject}.ANY`;
