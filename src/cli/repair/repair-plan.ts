/** Decides what `tnatsd repair` does with the replicas of a stream. This is pure, and its cases are in repair-plan.test.ts. */
import { faults } from '../../jetstream/context/replica-state.ts';
import type { ReplicaReport } from '../../jetstream/recovery/recovery-protocol.ts';

export interface FoundReplica extends ReplicaReport {
  readonly server: string;
}

export type Diagnosis =
  | 'sound'
  /** Another replica has the data, so the servers need no decision. */
  | 'repairing'
  /** The stream works, and only reports what damage has cost. */
  | 'lost'
  /** No replica may lead. */
  | 'faulty'
  /** They differ, and no majority has the same data. */
  | 'disputed';

export const hasFault = ({ state }: ReplicaReport): boolean => faults.some((one) => one === state);
export const mayLead = (replica: ReplicaReport): boolean =>
  !hasFault(replica) && replica.state !== 'fetching';

export function diagnose(replicas: readonly ReplicaReport[]): Diagnosis {
  const able = replicas.filter(mayLead);
  if (able.length === 0) return 'faulty';
  const disputed = able.filter(({ state }) => state === 'disputed').length;
  if (disputed > 1) return 'disputed';
  // The replica that was chosen stays disputed until the next comparison.
  if (disputed > 0 || able.length < replicas.length) return 'repairing';
  return able.some(({ state }) => state === 'lost') ? 'lost' : 'sound';
}

/**
 * The copy that loses least. The longest comes first, so that no sequence is used twice. One that is outvoted comes last, so
 * that a repeated command stays with its choice.
 */
export function mostComplete(replicas: readonly FoundReplica[]): FoundReplica | undefined {
  const rank = ({ state }: FoundReplica): number => Number(state === 'outvoted');
  return replicas
    .filter(hasFault)
    .sort(
      (a, b) => rank(a) - rank(b) || b.lastSequence - a.lastSequence || b.messages - a.messages,
    )[0];
}
