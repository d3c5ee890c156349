/** Errors that a publisher gets in place of an acknowledgement, with nats-server's codes and texts. */
import { utf8FromLatin1 } from '../../base/go-json.ts';
import { ApiError } from '../errors/api-error.ts';

const bad = (errCode: number, text: string) => new ApiError(400, errCode, text);

export const publishErrors = {
  sealed: bad(10109, 'invalid operation on sealed stream'),
  tooLarge: bad(10054, 'message size exceeds maximum allowed'),
  headerTooLarge: bad(10097, 'header size exceeds maximum allowed of 64k'),
  otherStream: bad(10060, 'expected stream does not match'),
  wrongLastSequence: bad(10164, 'wrong last sequence'),
  subjectWithoutSequence: bad(10193, 'missing sequence for expected last sequence per subject'),
  ttlInvalid: bad(10165, 'invalid per-message TTL'),
  ttlDisabled: bad(10166, 'per-message TTL is disabled'),
  tooManyRequests: new ApiError(429, 10167, 'too many requests'),
  incrDisabled: bad(10168, 'message counters is disabled'),
  incrMissing: bad(10169, 'message counter increment is missing'),
  incrPayload: bad(10170, 'message counter has payload'),
  incrInvalid: bad(10171, 'message counter increment is invalid'),
  counterBroken: bad(10172, 'message counter is broken'),
  atomicDisabled: bad(10174, 'atomic publish is disabled'),
  atomicNoSequence: bad(10175, 'atomic publish sequence is missing'),
  atomicIncomplete: bad(10176, 'atomic publish batch is incomplete'),
  atomicBadId: bad(10179, 'atomic publish batch ID is invalid'),
  atomicBadCommit: bad(10200, 'atomic publish batch commit is invalid'),
  atomicDuplicate: bad(10201, 'atomic publish batch contains duplicate message id'),
  atomicInflight: new ApiError(429, 10210, 'atomic publish too many inflight'),
  fastDisabled: bad(10205, 'batch publish is disabled'),
  fastBadPattern: bad(10206, 'batch publish pattern is invalid'),
  fastBadId: bad(10207, 'batch publish ID is invalid'),
  fastUnknown: bad(10208, 'batch publish ID unknown'),
  fastInflight: new ApiError(429, 10211, 'batch publish too many inflight'),
  requiredLevel: new ApiError(412, 10185, 'JetStream minimum api level required'),
  schedulesDisabled: bad(10188, 'message schedules is disabled'),
  schedulePattern: bad(10189, 'message schedules pattern is invalid'),
  scheduleTarget: bad(10190, 'message schedules target is invalid'),
  scheduleTtl: bad(10191, 'message schedules invalid per-message TTL'),
  scheduleRollup: bad(10192, 'message schedules invalid rollup'),
  scheduleSource: bad(10203, 'message schedules source is invalid'),
  scheduler: bad(10212, 'message schedules invalid scheduler'),
  scheduleZone: bad(10223, 'message schedules time zone is invalid'),
  sourceHeader: bad(10227, 'message stream source header is not allowed'),
  insufficient: new ApiError(503, 10023, 'insufficient resources'),
  accountLimit: bad(10002, 'resource limits exceeded for account'),
  closed: new ApiError(503, 10077, 'stream closed'),
} as const;

export function wrongLastSequence(sequence: number): ApiError {
  return bad(10071, `wrong last sequence: ${sequence}`);
}

/** `id` is latin1 of its bytes. */
export function wrongLastMsgId(id: string): ApiError {
  return bad(10070, `wrong last msg ID: ${utf8FromLatin1(id)}`);
}

/** It says what the stream has, as a read does. */
export function isAboutLast({ errCode }: ApiError): boolean {
  return errCode === 10070 || errCode === 10071 || errCode === 10164;
}

export function storeFailed(text: string): ApiError {
  return new ApiError(503, 10077, text);
}

export function rollupFailed(text: string): ApiError {
  return new ApiError(500, 10111, text);
}

export function atomicTooLarge(size: number): ApiError {
  return bad(10199, `atomic publish batch is too large: ${size}`);
}

export function atomicUnsupported(header: string): ApiError {
  return bad(10177, `atomic publish unsupported header used: ${header}`);
}

/** Why the store refuses a message, as nats-server says it. */
export const refusalTexts = {
  maxMsgs: 'maximum messages exceeded',
  maxBytes: 'maximum bytes exceeded',
  maxMsgsPerSubject: 'maximum messages per subject exceeded',
  tooLarge: 'message too large',
} as const;

/** What is answered when the disk did not take a group of messages. */
export function commitFailed(error: Error): ApiError {
  const { code } = error as { code?: string };
  if (code === 'ENOSPC' || code === 'EDQUOT') return publishErrors.insufficient;
  return storeFailed(error.message);
}

/** An offloaded stream has used up its budget on disk. */
export function overBudget(reason: string): ApiError {
  const { code, errCode, message } = publishErrors.insufficient;
  return new ApiError(code, errCode, `${message}: ${reason}`);
}
