/**
 * Rights on streams, consumers, buckets and object stores. Each is an entry of the list of subjects that a user may publish to, so
 * that JWTs, auth callouts, default permissions and templates carry them unchanged, and nats-server grants nothing for them:
 *
 *     $RIGHT.streams.<stream>.<read|write|manage>[.<subject>]
 *     $RIGHT.buckets.<bucket>.<read|write|manage>[.<key>]
 *     $RIGHT.object_stores.<store>.<read|write|manage>
 *     $RIGHT.consumers.<stream>.<consumer>.work
 *
 * A `*` in a name stands for any text. Any other entry below `$RIGHT.` grants nothing, but still makes its user one with rights.
 */
import { wireSubject } from '../subject/tokens.ts';
import { isValidSubject } from '../subject/validate.ts';
import { rightPrefix } from './permission-entries.ts';
import type { PermissionsInput } from './permissions.ts';

export type RightKind = 'streams' | 'consumers' | 'buckets' | 'object_stores';
export type Verb = 'read' | 'write' | 'manage' | 'work';

export interface Right {
  readonly kind: RightKind;
  /** Of the stream, bucket or object store. Names and subjects are wire strings. */
  readonly name: string;
  /** Empty for other kinds than `consumers`. */
  readonly consumer: string;
  readonly verb: Verb;
  /** A subject or key, with wildcards. Empty if the right names none. */
  readonly part: string;
}

export interface Rights {
  readonly granted: readonly Right[];
  /** The allow list for publishing, with the subjects of streams and without the rights themselves. */
  readonly publishable: readonly string[];
  isPrivateInbox(subject: string): boolean;
  isOfJetStream(subject: string): boolean;
}

export const verbsOf: Readonly<Record<RightKind, readonly Verb[]>> = {
  streams: ['read', 'write', 'manage'],
  consumers: ['work'],
  buckets: ['read', 'write', 'manage'],
  object_stores: ['read', 'write', 'manage'],
};

/** Official clients use 22 random characters, and the HTTP API 20. */
export const inboxTokenMin = 20;
const privateInbox = new RegExp(`^_INBOX\\.[^.]{${inboxTokenMin}}`);
/** Go's asynchronous publishes, which also upload objects, get their acknowledgements on two random tokens of this length. */
export const ackTokenLength = 6;
const ackToken = `[^.*>]{${ackTokenLength}}`;
const ackInbox = new RegExp(`^_INBOX\\.${ackToken}\\.(?:\\*|${ackToken})$`);

/** Whether the subject is below one inbox whose name cannot be guessed. */
export function isPrivateInbox(subject: string): boolean {
  return privateInbox.test(subject) || isAckInbox(subject);
}

/** Its first token could also be the end of another user's inbox prefix. So it must receive only subjects whose second token is as short. */
export function isAckInbox(subject: string): boolean {
  return ackInbox.test(subject);
}

/** Whether rights decide about the subject, and not the list of allowed subjects. */
export function isOfJetStream(subject: string): boolean {
  return /^\$(?:JS|KV|O)\./.test(subject);
}

/** Undefined for an entry that grants nothing. */
export function parseRight(entry: string): Right | undefined {
  if (!entry.startsWith(rightPrefix) || !isValidSubject(entry)) return undefined;
  const [, word = '', name = '', ...rest] = entry.split('.');
  if (!Object.hasOwn(verbsOf, word)) return undefined;
  const kind = word as RightKind;
  const consumer = kind === 'consumers' ? (rest.shift() ?? '') : '';
  const verb = verbsOf[kind].find((one) => one === rest[0]);
  const part = rest.slice(1).join('.');
  if (verb === undefined) return undefined;
  const takesPart = kind === 'streams' || (kind === 'buckets' && verb !== 'manage');
  const needsPart = kind === 'streams' && verb === 'write';
  return (part === '' ? needsPart : !takesPart) ? undefined : { kind, name, consumer, verb, part };
}

/** As the configuration has it. */
export function rightText({ kind, name, consumer, verb, part }: Right): string {
  const key = consumer === '' ? name : `${name}.${consumer}`;
  return `${kind}: { "${key}": ${part === '' ? verb : `{ ${verb}: "${part}" }`} }`;
}

export function readRights(source: PermissionsInput): Rights {
  const entries = source.publish?.allow ?? [];
  const ofStreams = entries.map(parseRight).flatMap((right) => {
    return right?.kind === 'streams' && right.verb !== 'read' && right.part ? right.part : [];
  });
  return {
    granted: entries.flatMap((entry) => parseRight(wireSubject(entry)) ?? []),
    publishable: [...entries.filter((entry) => !entry.startsWith(rightPrefix)), ...ofStreams],
    isPrivateInbox,
    isOfJetStream,
  };
}
