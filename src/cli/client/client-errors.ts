/** Turns what the client and the JetStream API report into errors that say what to do. */
import { errorText } from '../../base/error-text.ts';
import { countOf, type Json, objectOf, textOf } from '../../base/foreign-json.ts';
import { apiError } from '../../jetstream/errors/error-table.ts';
import { missingDataCode } from '../../jetstream/recovery/recovery-protocol.ts';
import { spanText } from '../../monitor/findings/wording.ts';

/** The server has responded with an error. */
export class ResponseError extends Error {
  readonly code: number;
  readonly errCode: number;

  constructor({ description, code, err_code }: Json) {
    super(textOf(description));
    this.code = countOf(code);
    this.errCode = countOf(err_code);
  }
}

/** No response has come, so nobody knows whether the request was carried out. */
export class SilenceError extends Error {}

export const connectionLost = (): Error =>
  new SilenceError('the connection to the server was lost');

export function isApiError(error: unknown, name: Parameters<typeof apiError>[0]): boolean {
  return error instanceof ResponseError && error.errCode === apiError(name, '').errCode;
}

/** The stream is offline because the files of its only replica are gone. */
export function isMissingData(error: unknown): boolean {
  const hasCode = error instanceof ResponseError && error.code === missingDataCode;
  return hasCode && isApiError(error, 'JSStreamOfflineReason');
}

/** Throws the error that a response contains. */
export function checked(response: Json): Json {
  if (response.error) throw new ResponseError(objectOf(response.error));
  return response;
}

/** Undefined if the error is not about a permission. */
export function permissionError(error: unknown): Error | undefined {
  const [, verb, subject] =
    /Permissions Violation for (\w+) to "([^"]+)"/.exec(errorText(error)) ?? [];
  if (subject === undefined) return undefined;
  const needed = subject.replace(/^(\$JS\.SNAPSHOT\.\w+|_INBOX)\..*/, '$1.>');
  return new Error(
    `a permission is missing: allow the user to ${verb === 'Publish' ? 'publish' : 'subscribe'} to ${needed}`,
  );
}

export function requestError(error: unknown, subject: string, timeoutMs: number): Error {
  const text = errorText(error);
  const denied = permissionError(error);
  if (denied !== undefined) return denied;
  if (/^no responders/.test(text))
    return new SilenceError(
      `no server responded on ${subject}: check that the servers are healthy`,
    );
  if (text === 'timeout')
    return new SilenceError(`there was no response within ${spanText(timeoutMs)} on ${subject}`);
  return /closed|disconnect/.test(text) ? connectionLost() : new Error(text);
}
