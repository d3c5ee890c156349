import type { Call } from './call.ts';
import type { ParameterName } from './parameters.ts';

/** The content of a successful response. `open-api.ts` has the schema of each. */
export type Result =
  | 'nothing'
  | 'reply'
  | 'events'
  | 'pubAck'
  | 'messages'
  | 'value'
  | 'revision'
  | 'keys'
  | 'object'
  | 'objectInfo'
  | 'objects';

/** The router and the OpenAPI description are both made from these. */
export interface Route {
  readonly id: string;
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  /** With parameters in braces. One at the end takes the rest of the path, slashes included. */
  readonly path: string;
  readonly summary: string;
  readonly query: readonly ParameterName[];
  readonly header?: 'Idempotency-Key' | 'Last-Event-ID';
  /** The payload of a message, a list of reply subjects, or bytes of any length, which the route reads itself. */
  readonly body?: 'payload' | 'replies' | 'stream';
  readonly result: Result;
  /** Responds, or throws HttpError. The login stays in use until it has finished. */
  handle(call: Call): Promise<void> | void;
}
