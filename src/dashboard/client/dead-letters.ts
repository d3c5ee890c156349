/**
 * Sends dead letters back to where they have failed. A letter is removed only after its stream has acknowledged the
 * message, and has a reason to keep it. Whoever may publish below `_DLQ.` can write a letter, so one is never sent
 * anywhere but into the stream that its own subject names.
 */
import { headers as emptyHeaders, type MsgHdrs } from '@nats-io/nats-core';
import { reasonOf } from '../format.ts';
import {
  api,
  consumerInfo,
  getMessage,
  noStreamCode,
  type StreamInfo,
  streamInfo,
} from './jetstream-api.ts';
import { encode, fromBase64, type Message } from './message.ts';
import { acknowledges, storeMessage } from './store-message.ts';
import { keyBucket, kindOf, objectStore } from './stream-kinds.ts';
import { matchesSubject } from './subject-match.ts';

export interface Letter {
  stream: string;
  consumer: string;
  subject: string;
  reason: string;
}

/** This letter cannot be sent back; others may. Nothing was changed. */
export class Unsendable extends Error {}

const noConsumerCode = 10014;

function factOf({ headers }: Message, name: string): string {
  const start = `Dead-Letter-${name}: `;
  const line = headers.split('\n').find((one) => one.startsWith(start));
  return line?.slice(start.length) ?? '';
}

/** Undefined: it is none. */
export function letterOf(message: Message): Letter | undefined {
  if (!message.subject.startsWith('_DLQ.')) return undefined;
  const [, stream = '', consumer = '', ...tokens] = message.subject.split('.');
  const subject = tokens.join('.');
  if (subject === '' || factOf(message, 'Subject') !== subject) return undefined;
  const reason = [factOf(message, 'Reason'), factOf(message, 'Detail')].filter(Boolean).join(': ');
  return { stream, consumer, subject, reason };
}

/** `message` is whole, and stored in `holder`. */
export async function sendBack(holder: string, message: Message): Promise<void> {
  const letter = letterOf(message);
  if (letter === undefined) throw new Unsendable('This message is not a dead letter');
  const target = await checkTarget(letter).catch((error: Error) => {
    if (error.cause === noStreamCode)
      throw new Unsendable(`The stream ${letter.stream} no longer exists`);
    if (error.cause !== noConsumerCode) throw error;
    throw new Unsendable(
      `The consumer ${letter.consumer} no longer exists, so ${letter.stream} may drop the message`,
    );
  });
  const { sequence: seq, time } = message;
  const original = factOf(message, 'Omitted') ? await originalOf(message, letter) : message;
  // With the time, because a stream that is made anew uses its sequences again.
  const id = `Nats-Msg-Id: redrive.${holder}.${seq}.${time}`;
  const guards = await guardsOfValue(target, letter, factOf(message, 'Sequence'), id);
  const added = [id, `Nats-Expected-Stream: ${letter.stream}`, ...guards];
  const headers = ownHeaders(original, added.join('\r\n'));
  await storeMessage(letter.stream, letter.subject, original.data, { headers });
  await api(`STREAM.MSG.DELETE.${holder}`, { seq, no_erase: true }).catch((error) => {
    throw new Error(
      `The message was sent back to ${letter.stream}, but the dead letter could not be deleted: ${reasonOf(error)}`,
    );
  });
}

async function checkTarget({ stream, consumer, subject }: Letter): Promise<StreamInfo> {
  // JSON has no bytes that are not UTF-8.
  if (subject.includes('\ufffd')) throw new Unsendable('The subject is not valid text');
  if (kindOf(stream) === objectStore)
    throw new Unsendable('A part of an object cannot be stored again');
  const info = await streamInfo(stream);
  const { subject_transform: transform, retention } = info.config;
  const isChanged = transform !== undefined && matchesSubject(transform.src || '>', subject);
  if (!acknowledges(info, subject) || isChanged)
    throw new Unsendable(
      `${stream} does not store and acknowledge messages on ${subject} unchanged`,
    );
  if (retention !== 'interest') return info;
  // Such a stream acknowledges, and drops, what no consumer wants.
  const { config } = await consumerInfo(stream, consumer);
  const filters = config.filter_subjects ?? [config.filter_subject || '>'];
  if (!filters.some((filter) => matchesSubject(filter, subject)))
    throw new Unsendable(`The consumer ${consumer} no longer matches ${subject}`);
  return info;
}

/**
 * Where a message is the value of its subject, as in a bucket, a letter must not replace a newer one, or bring back a purged key.
 * Resolves with the headers that let the server check this too. `id` is the header that an earlier attempt has stored.
 */
async function guardsOfValue(
  { config }: StreamInfo,
  { stream, subject }: Letter,
  failedSequence: string,
  id: string,
): Promise<string[]> {
  const isBucket = kindOf(stream) === keyBucket;
  if (!isBucket && config.max_msgs_per_subject !== 1) return [];
  const last = await getMessage(stream, { last_by_subj: subject }, 0);
  const isUnchanged = last
    ? `${last.sequence}` === failedSequence || last.headers.split('\n').includes(id)
    : !isBucket;
  if (isUnchanged) return [`Nats-Expected-Last-Subject-Sequence: ${last?.sequence ?? 0}`];
  throw new Unsendable(`${subject} was changed since, and the dead letter would undo that change`);
}

/** Of a letter that was too large to carry its message. */
async function originalOf(message: Message, { stream, subject }: Letter): Promise<Message> {
  const seq = Number(factOf(message, 'Sequence'));
  const isSequence = Number.isSafeInteger(seq) && seq > 0;
  const found = isSequence
    ? await getMessage(stream, { seq }, Number.POSITIVE_INFINITY)
    : undefined;
  if (found?.subject === subject && found.time === factOf(message, 'Time')) return found;
  throw new Unsendable(`The dead letter has no payload, and ${stream} no longer has the message`);
}

/** Those of the publisher, byte for byte; the library would refuse some, and change others. */
function ownHeaders({ headerBase64 = '' }: Message, added: string): MsgHdrs {
  const [, ...lines] = atob(headerBase64).split('\r\n');
  const kept = lines.filter((line) => line !== '' && !/^\s*(nats-|dead-letter-)/i.test(line));
  const rest = fromBase64(btoa([...kept, '', ''].join('\r\n')));
  const block = encode(`NATS/1.0\r\n${added}\r\n`);
  const whole = new Uint8Array(block.length + rest.length);
  whole.set(block);
  whole.set(rest, block.length);
  return Object.assign(emptyHeaders(), { encode: () => whole });
}
