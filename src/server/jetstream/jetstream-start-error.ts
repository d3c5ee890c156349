/** The store cannot be used; its text ends the start. */
export class JetStreamStartError extends Error {
  readonly code = 'JETSTREAM_START';
}
