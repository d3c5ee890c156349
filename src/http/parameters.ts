/** The parameters of paths and queries. Each is percent-decoded once and checked here, before a route sees it. */
import { isUtf8 } from 'node:buffer';
import { isValidPublishSubject, isValidSubject } from '../subject/validate.ts';
import { badRequest } from './http-error.ts';

export interface Parameter {
  readonly doc: string;
  /** Completes "… must be". */
  readonly expected: string;
  readonly schema: object;
  readonly accepts: (value: string) => boolean;
}

export const timeoutMs = { byDefault: 5000, max: 60_000 } as const;
export const batchMax = 256;

const isWord = (value: string): boolean => /^[!-~\x80-\xff]+$/.test(value);
const isSubject = (value: string): boolean => isWord(value) && isValidSubject(value);
const isLiteral = (value: string): boolean => isWord(value) && isValidPublishSubject(value);
export const isInteger = (value: string): boolean => /^\d{1,15}$/.test(value);
/** A sequence, and perhaps a time in nanoseconds; see stream-position.ts. */
export const isPosition = (value: string): boolean => /^\d{1,15}(?:-[0-8]?\d{1,18})?$/.test(value);

function text(doc: string, expected: string, accepts: Parameter['accepts']): Parameter {
  return { doc, expected, schema: { type: 'string' }, accepts };
}

function integer(doc: string, minimum: number, maximum?: number): Parameter {
  return {
    doc,
    expected: `a whole number from ${minimum}${maximum === undefined ? '' : ` to ${maximum}`}`,
    schema: { type: 'integer', minimum, maximum },
    accepts: (value) => isInteger(value) && +value >= minimum && +value <= (maximum ?? +value),
  };
}

const subject = (doc: string): Parameter =>
  text(doc, 'a subject without white space, control characters or empty tokens', isSubject);
const literal = (doc: string): Parameter => text(doc, 'a subject without wildcards', isLiteral);
const name = (doc: string): Parameter =>
  text(
    doc,
    'a name without white space or any of . * > / \\',
    (value) => isWord(value) && !/[.*>/\\]/.test(value),
  );

export const parameters = {
  subject: subject('A NATS subject.'),
  stream: name('The name of a stream.'),
  consumer: name('The name of a pull consumer.'),
  bucket: text('The name of a bucket.', 'letters, digits, - and _', (value) =>
    /^[\w-]+$/.test(value),
  ),
  key: text(
    'A key. It may contain slashes.',
    'letters, digits and - _ / =, with single dots between them',
    (value) => /^[\w/=.-]+$/.test(value) && isLiteral(value),
  ),
  object: text(
    'The name of an object. It may contain slashes.',
    'a text in UTF-8',
    (value) => value !== '' && isUtf8(Buffer.from(value, 'latin1')),
  ),
  domain: name('The JetStream domain, if it is not that of this server.'),
  apiPrefix: literal('The prefix under which the JetStream API of another account is imported.'),
  reply: literal('The subject for responses to the message.'),
  inbox: literal('The prefix of the reply subject that the server subscribes to for this request.'),
  queue: text('The queue group to join.', 'a name without white space', isWord),
  filter: subject('Only subjects or keys that match. It may have wildcards.'),
  timeout: integer(`Milliseconds to wait, ${timeoutMs.byDefault} by default.`, 1, timeoutMs.max),
  batch: integer('The most messages to return, 1 by default.', 1, batchMax),
  group: name('The priority group, if the consumer has such groups.'),
  pinId: text('The Nats-Pin-Id that an earlier message had.', 'letters and digits', (value) =>
    /^[\w-]+$/.test(value),
  ),
  priority: integer('Pulls with a lower number are served first.', 0, 9),
  minPending: integer('Pull only while at least this many messages wait.', 1),
  minAckPending: integer('Pull only while at least this many are not acknowledged.', 1),
  action: text(
    'What to tell the consumer: ack (the default), nak, progress or term.',
    'ack, nak, progress or term',
    (value) => ['ack', 'nak', 'progress', 'term'].includes(value),
  ),
  after: text('Resume after this position. It overrides start.', 'a position', isPosition),
  start: text(
    'Where to begin: all (the default), new, last or a sequence number.',
    'all, new, last or a sequence number',
    (value) => ['all', 'new', 'last'].includes(value) || (isInteger(value) && +value > 0),
  ),
  revision: integer('The revision to read instead of the latest.', 1),
  previousRevision: integer('Change the key only if this is its latest revision.', 0),
  purge: {
    doc: 'Remove the history of the key too.',
    expected: 'true or false',
    schema: { type: 'boolean' },
    accepts: (value) => value === 'true' || value === 'false',
  },
  authorization: text(
    'A token, or a value of the Authorization header, for clients that cannot set headers.',
    'not empty',
    (value) => value !== '',
  ),
} satisfies Record<string, Parameter>;

export type ParameterName = keyof typeof parameters;
/** Every route that uses JetStream has these. */
export const jetStreamQuery: readonly ParameterName[] = ['inbox', 'domain', 'apiPrefix'];
/** Values are latin1 strings of their bytes. */
export type Arguments = Partial<Record<ParameterName, string>>;

/** A plus sign stays what it is. Errors do not quote the value, which may be a secret. */
export function decodeArgument(name: ParameterName, encoded: string): string {
  const value = encoded.replace(/%([0-9a-f]{2})?/gi, (_, hex: string | undefined) => {
    if (hex === undefined) throw badRequest(`${name} has a % without two hexadecimal digits`);
    return String.fromCharCode(Number.parseInt(hex, 16));
  });
  const { accepts, expected } = parameters[name];
  if (!accepts(value)) throw badRequest(`${name} must be ${expected}`);
  return value;
}

/** An unknown parameter is refused: a misspelt `previousRevision` must not overwrite a key. */
export function decodeQuery(query: string, known: readonly ParameterName[], into: Arguments): void {
  for (const pair of query.split('&')) {
    if (pair === '') continue;
    const [given = ''] = pair.split('=', 1);
    const name = known.find((one) => one === given);
    if (name === undefined)
      throw badRequest(
        `unknown query parameter; this route accepts: ${known.join(', ') || 'none'}`,
      );
    if (into[name] !== undefined) throw badRequest(`${name} is given twice`);
    into[name] = decodeArgument(name, pair.slice(given.length + 1));
  }
  if (into.domain !== undefined && into.apiPrefix !== undefined)
    throw badRequest('give either domain or apiPrefix');
}
