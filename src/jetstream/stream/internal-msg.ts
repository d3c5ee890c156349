/** Messages that the server itself puts into a stream. */

/** Where messages of another stream come from, in an order in which none may be missing. */
export interface Inflow {
  /** False: what still waits of it is void. */
  readonly open: boolean;
  /** The message is staged under this sequence, or there is no need for it: 0. Durable with the next commit. */
  onTaken(msg: InternalMsg, sequence: number): void;
  /** Checks, limits or the disk are against it. */
  onRefused(msg: InternalMsg, error: Error): void;
}

/** A message of the server's own: from another stream, a schedule, a marker. */
export interface InternalMsg {
  readonly subject: string;
  readonly header: Buffer | undefined;
  readonly payload: Buffer;
  /** Of mirrors: the sequence and time it must get; 0: the next, now. */
  readonly sequence: number;
  readonly timeHi: number;
  readonly timeLo: number;
  /** For a message from another stream: where it comes from, and its sequence in that stream. */
  readonly inflow?: Inflow | undefined;
  readonly origin?: number | undefined;
  /** When the origin stream stored the message, in nanoseconds since 1970, as decimal digits. */
  readonly originTime?: string | undefined;
  /** It says that its subject is empty, and would roll up a message that has come meanwhile. */
  readonly isMarker?: boolean | undefined;
}
