/**
 * An error that is an ordinary result, such as "no message found". It has no stack, because to capture one takes longer than
 * the rest of such a request.
 */
export class ExpectedError extends Error {
  constructor(message: string) {
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = 0;
    super(message);
    Error.stackTraceLimit = stackTraceLimit;
  }
}
