/** How far a server has come with the streams and consumers of its configuration (declared/). */
export interface DeclaredStatus {
  /** Each of them was asked for once since the start. */
  readonly hasTried: boolean;
  /** `missing`: not known to be there. */
  readonly counts: Readonly<Record<'present' | 'differs' | 'missing', number>>;
  /** What the first missing one waits for; undefined: none is missing. */
  readonly missing: string | undefined;
}
