/** Stable codes of the errors of the configuration language. */
export type ConfErrorCode =
  'CONF_SYNTAX' | 'CONF_VALUE' | 'CONF_VARIABLE' | 'CONF_INCLUDE' | 'CONF_FILE' | 'CONF_LIMIT';

/**
 * A configuration that could not be read. `message` is what nats-server prints for the same file
 * (without its `nats-server: ` prefix); the place stands in `file`, `line` and `column`.
 */
export class ConfError extends Error {
  readonly code: ConfErrorCode;
  readonly file: string;
  readonly line: number;
  readonly column: number;
  /** What to do about it; empty where the message says all. */
  readonly hint: string;

  constructor(code: ConfErrorCode, message: string, place: ConfPlace, hint = '') {
    super(message);
    this.hint = hint;
    this.name = 'ConfError';
    this.code = code;
    this.file = place.file;
    this.line = place.line;
    this.column = place.column;
  }
}

/** Where something stands: line 1-based, column as in ConfNode. */
export interface ConfPlace {
  file: string;
  line: number;
  column: number;
}

/** nats-server names at most the line of such an error; the whole place stands behind its text. */
export function placedText({ file, line, column, message, hint }: ConfError): string {
  const place = `${file}:${line}:${column}`;
  const advised = hint === '' ? message : `${message}: ${hint}`;
  return line === 0 || message.includes(place) ? advised : `${advised} (${place})`;
}
