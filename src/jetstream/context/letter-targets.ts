/** A stream that stores dead letters, as its leader on this server offers it. See consumer/dead-letters/letter-target.ts. */
export interface LetterTarget {
  /** `onResponse` gets the body of the stream's acknowledgement or error, unless the stream loses its leader first. */
  write(letter: LetterCopy, onResponse: (body: Buffer) => void): void;
}

export interface LetterCopy {
  readonly subject: string;
  readonly header: Buffer;
  /** It may be a view of a stored message. */
  readonly payload: Buffer;
}
