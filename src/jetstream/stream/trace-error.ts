/** Why a stream did not take a message, as nats-server writes it into the message's trace. */
import { goQuote } from '../../base/go-quote.ts';
import type { ApiError } from '../errors/api-error.ts';
import type { Candidate } from './candidate.ts';
import { headers } from './header-scan.ts';
import { publishErrors } from './publish-errors.ts';

/** Undefined: nothing was against it. */
export function traceError(c: Candidate, error: ApiError | undefined): string | undefined {
  if (error === undefined) return c.duplicateOf > 0 ? 'msgid is duplicate' : undefined;
  const { message, errCode } = error;
  const { tooLarge, headerTooLarge, ttlDisabled, otherStream } = publishErrors;
  if (error === tooLarge || error === headerTooLarge) return 'maximum payload exceeded';
  if (error === ttlDisabled) return 'message TTL disabled';
  if (error === otherStream || errCode === 10077 || errCode === 10111) return message;
  if (errCode === 10071) return wrongSequence(c, message.slice(message.lastIndexOf(' ') + 1));
  if (errCode === 10070) {
    const quoted = (id: string): string => goQuote(Buffer.from(id, 'latin1'));
    const last = message.slice('wrong last msg ID: '.length);
    return `last msgid mismatch: ${quoted(c.scan.text(headers.expectedLastMsgId))} vs ${quoted(last)}`;
  }
  return `${message} (${errCode})`;
}

function wrongSequence({ scan }: Candidate, found: string): string {
  const ofSubject = scan.number(headers.expectedLastSubjectSeq);
  if (ofSubject !== undefined && String(ofSubject) !== found) {
    return `last sequence by subject mismatch: ${ofSubject} vs ${found}`;
  }
  return `last sequence mismatch: ${scan.number(headers.expectedLastSeq)} vs ${found}`;
}
