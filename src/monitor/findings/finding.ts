/** One finding. The page and the doctor import this file, so it imports only the table of kinds. */
import { findingKinds, type Severity } from './finding-kinds.ts';

export { findingKinds, type Severity };

export type FindingKind = keyof typeof findingKinds;

/** The server, account, stream or consumer that a finding is about. */
export interface Place {
  server?: string | undefined;
  account?: string | undefined;
  stream?: string | undefined;
  consumer?: string | undefined;
}

/** Both texts are one sentence, and contain names that users chose. */
export interface Finding extends Place {
  kind: FindingKind;
  severity: Severity;
  cause: string;
  remedy: string;
  /** Lines for a shell that carry out the remedy. */
  commands?: string[];
}

export function finding(kind: FindingKind, place: Place, cause: string, remedy: string): Finding {
  const { server, account, stream, consumer } = place;
  const { severity } = findingKinds[kind];
  return { kind, severity, server, account, stream, consumer, cause, remedy };
}
