/** Something that the program relies on is not so: a fault of the program, never of what it was given. */
export class InvariantError extends Error {
  readonly code = 'ERR_INVARIANT';

  constructor(what: string, options?: ErrorOptions) {
    super(`assertion failed: ${what}`, options);
    this.name = 'InvariantError';
  }
}

/** Always on. `what` says what must be true; it is a constant, so that a call costs one comparison. */
export function invariant(holds: boolean, what: string): asserts holds {
  if (!holds) throw new InvariantError(what);
}
