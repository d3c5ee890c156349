/** One subject for each pattern of the table, which no server uses by itself. */
import {
  type InternalSubject,
  internalSubjects,
  type Senders,
  sessionConsumer,
} from '../../../src/subject/internal-subjects.ts';

export interface Sample {
  readonly subject: string;
  readonly row: InternalSubject;
}

export const samples: readonly Sample[] = internalSubjects.flatMap((row) =>
  row.patterns.map((pattern) => ({
    row,
    subject: pattern
      .replace(sessionConsumer, `12345678_${'s'.repeat(22)}`)
      .replaceAll('*', 'some')
      .replace('>', 'thing'),
  })),
);

export const subjectsOf = (...senders: readonly Senders[]): string[] =>
  samples.filter(({ row }) => senders.includes(row.senders)).map(({ subject }) => subject);

export const closedSubjects = subjectsOf(
  'leafNodes',
  'sessionSharers',
  'members',
  'raft',
  'nobody',
);
