/** Decides what `tnatsd repair` does with the replicas of a stream. This is pure, and its cases are in repair-plan.test.ts. */
import { type CopyReport, mayLead } from '../../jetstream/replication/check/copy-report.ts';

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

export function diagnose(replicas: readonly CopyReport[]): Diagnosis {
  const able = replicas.filter(mayLead);
  if (able.length === 0) return 'faulty';
  const disputed = able.filter(({ state }) => state === 'disputed').length;
  if (disputed > 1) return 'disputed';
  // The replica that was chosen stays disputed until the next comparison.
  if (disputed > 0 || able.length < replicas.length) return 'repairing';
  return able.some(({ state }) => state === 'lost') ? 'lost' : 'sound';
}
