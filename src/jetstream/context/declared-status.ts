export interface DeclaredOutcome {
  readonly account: string;
  readonly stream: string;
  /** Undefined: it declares the stream. */
  readonly consumer: string | undefined;
  /** Why it could not be created. Empty: it was created or found. */
  readonly error: string;
}

/** How far a server has come with the streams and consumers of its configuration (declared/). */
export interface DeclaredStatus {
  /** Each of them was asked for once since the start. */
  readonly hasTried: boolean;
  /** `missing`: not known to be there. */
  readonly counts: Readonly<Record<'present' | 'differs' | 'missing', number>>;
  /** The reason why the first missing one is missing; undefined if none is. */
  readonly missing: string | undefined;
  /** Leaves out those that were not requested yet. */
  outcomes(): Iterable<DeclaredOutcome>;
}
