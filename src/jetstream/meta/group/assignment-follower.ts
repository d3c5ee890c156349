/** How the meta group tells who makes and ends streams and consumers what has become of the assignments. */
import type { Assignment, MetaOp } from './assignment.ts';
import type { Assignments } from './assignments.ts';

/** `replayed`: the own log had it at the start. `missed`: a catch-up brought it, or it was held up on its way. */
export type OpAge = 'replayed' | 'missed' | 'news';

export interface OpOrigin {
  readonly age: OpAge;
  /** The own files had it at the start, committed or not: the server's last life may have followed it. */
  readonly isBeforeStart: boolean;
  /** The server had already caught up with a meta leader since its start when this arrived. */
  readonly isAfterConfirmed: boolean;
}

export interface AssignmentFollower {
  /** `before`: what had the name. */
  onApplied(op: MetaOp, before: Assignment | undefined, origin: OpOrigin): void;
  /** A snapshot has taken the place of `before`. */
  onReplaced(before: Assignments, origin: OpOrigin): void;
  /** From now on what has no assignment is an orphan. */
  onConfirmed(): void;
  /** Begins the work that is due, if the assignments can be followed. */
  proceed(): void;
}
