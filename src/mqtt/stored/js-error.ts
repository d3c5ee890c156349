import { ExpectedError } from '../../base/expected-error.ts';

export const errorCodes = {
  unavailable: 10008,
  consumerNotFound: 10014,
  tooManyConsumers: 10026,
  noMessage: 10037,
  notEnabledForAccount: 10039,
  streamExists: 10058,
  streamNotFound: 10059,
  wrongLastSequence: 10071,
  notEnabled: 10076,
  wrongLastSequenceInFlight: 10164,
} as const;

/** Another server has written to the subject meanwhile. */
export const conflicts: number[] = [
  errorCodes.wrongLastSequence,
  errorCodes.wrongLastSequenceInFlight,
];

/** For `catch`: these errors become undefined. */
export function tolerate(...codes: number[]): (error: unknown) => undefined {
  return (error) => {
    if (!(error instanceof JsError && codes.includes(error.code))) throw error;
    return undefined;
  };
}

/** For `catch`: a limit that is reached becomes undefined. */
export function tolerateLimit(error: unknown): undefined {
  if (!(error instanceof JsError && error.isLimit)) throw error;
  return undefined;
}

export class JsError extends ExpectedError {
  /** JetStream's `err_code`; 0 when it did not answer. */
  readonly code: number;

  constructor(message: string, code = 0) {
    super(code === 0 ? message : `${message} (${code})`);
    this.name = 'JsError';
    this.code = code;
  }

  /** JetStream has not answered, has no leader, or lacks a stream that the next connection makes. */
  get isPassing(): boolean {
    return [0, errorCodes.unavailable, errorCodes.streamNotFound].includes(this.code);
  }

  get isDisabled(): boolean {
    return this.code === errorCodes.notEnabled || this.code === errorCodes.notEnabledForAccount;
  }

  /** A limit of the stream, the account or the server is reached. */
  get isLimit(): boolean {
    return /maximum|limit|insufficient/.test(this.message);
  }
}
