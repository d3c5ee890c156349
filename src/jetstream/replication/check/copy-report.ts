/** What a server says about its copy of a stream, whoever asks: another replica, `tnatsd repair` or `tnatsd restore`. */
import { countOf, type Json, listOf, textOf } from '../../../base/foreign-json.ts';
import { faults } from '../../context/replica-state.ts';
import type { DeletedCopy } from '../../local/stream-keeper.ts';

/** A field that does not apply to a copy, or is not known, is 0, false or empty. */
export interface CopyReport extends DeletedCopy {
  /** Servers use the peer id here, and commands use the name. */
  readonly server: string;
  /** For a copy that runs: a `ReplicaState`, `disputed`, or `lost` for the only copy after a loss. */
  readonly state: string;
  readonly leads: boolean;
  /** For a copy in quarantine: its path there, as `tnatsd store list` shows it. Its numbers are known only if it was deleted. */
  readonly entry: string;
  /** Why it cannot be restored. */
  readonly error: string;
  readonly replicas: number;
  readonly deletedMs: number;
}

export const hasFault = ({ state }: CopyReport): boolean => faults.some((one) => one === state);
export const mayLead = (copy: CopyReport): boolean => !hasFault(copy) && copy.state !== 'fetching';
export const wasCurrent = ({ isFaulty, wasAway }: CopyReport): boolean => !isFaulty && !wasAway;

export function decodeDeleted(json: Json): DeletedCopy {
  return {
    created: textOf(json.created),
    messages: countOf(json.messages),
    lastSequence: countOf(json.lastSequence),
    term: countOf(json.term),
    index: countOf(json.index),
    isFaulty: json.isFaulty === true,
    wasAway: json.wasAway === true,
    consumers: listOf(json.consumers).map(textOf),
    consumersInMemory: listOf(json.consumersInMemory).map(textOf),
  };
}

/** Makes a report from the fields that a server has sent. */
export function copyReport(server: string, json: Json): CopyReport {
  return {
    ...decodeDeleted(json),
    server,
    state: textOf(json.state),
    leads: json.leads === true,
    entry: textOf(json.entry),
    error: textOf(json.error),
    replicas: countOf(json.replicas),
    deletedMs: countOf(json.deletedMs),
  };
}
