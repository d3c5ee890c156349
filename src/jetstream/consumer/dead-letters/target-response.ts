/** What the stream that takes dead letters says to a copy. */
import { countOf, objectOf, parseObject, textOf } from '../../../base/foreign-json.ts';
import { publishErrors } from '../../stream/publish-errors.ts';

export type TargetResponse =
  { readonly kind: 'stored' } | { readonly kind: 'refused' | 'tooLarge'; readonly error: string };

const errorTextMax = 200;
const sizeErrors = [publishErrors.tooLarge.errCode, publishErrors.headerTooLarge.errCode];

/** The sequence of the message that had the id of the copy before; 0: the response is about no duplicate. */
export function duplicatedSequence(payload: Buffer): number {
  const { duplicate, seq } = parseObject(payload.toString('utf8')) ?? {};
  return duplicate === true ? countOf(seq) : 0;
}

/** Undefined: it is no PubAck. A duplicate counts as stored, because letter-target.ts passes on only true ones. */
export function decodeTargetResponse(payload: Buffer): TargetResponse | undefined {
  const { stream, seq, error } = parseObject(payload.toString('utf8')) ?? {};
  if (typeof stream !== 'string') return undefined;
  if (error === undefined) return countOf(seq) > 0 ? { kind: 'stored' } : undefined;
  const { err_code, description } = objectOf(error);
  return {
    kind: sizeErrors.includes(countOf(err_code)) ? 'tooLarge' : 'refused',
    error: `stream ${stream} responded with ${JSON.stringify(textOf(description).slice(0, errorTextMax))}`,
  };
}
