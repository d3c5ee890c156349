/** Key-value buckets, with the subjects and headers that the official clients use. */
import { type Bucket, inBucket } from '../bucket.ts';
import { bytesType, type Call } from '../call.ts';
import { HttpError, wrongLastSequence } from '../http-error.ts';
import { asCount, store } from '../jetstream-api.ts';
import { readLatest, sendList } from '../latest-entries.ts';
import {
  encodeHttpHeaders,
  type Fields,
  fieldOf,
  fieldsWithId,
  idOfWrite,
  type Message,
  utf8Of,
  withFields,
} from '../message.ts';
import { jetStreamQuery } from '../parameters.ts';
import { type Entry, readStored } from '../read-stored.ts';
import type { Route } from '../route.ts';

const path = '/v1/kv/{bucket}/{key}';

function operationOf(message: Message): 'PUT' | 'DEL' | 'PURGE' {
  const operation = fieldOf(message, 'KV-Operation');
  if (operation === 'DEL' || operation === 'PURGE') return operation;
  const reason = fieldOf(message, 'Nats-Marker-Reason');
  if (reason === undefined) return 'PUT';
  return reason === 'Remove' ? 'DEL' : 'PURGE';
}

/** Undefined if the key has no such entry. */
function readEntry(call: Call, revision?: number): Promise<Entry | undefined> {
  const read = ({ stream, storedPrefix }: Bucket) =>
    readStored(call, stream, storedPrefix + call.args.key, revision);
  return inBucket(call, read, (entry) => entry === undefined);
}

function storedFields({ idempotencyKey, exchange, args, body }: Call): Fields {
  const write = [exchange.method, args.key, args.previousRevision, args.purge];
  return fieldsWithId(exchange.rawHeaders, idOfWrite(idempotencyKey, write, body));
}

async function get(call: Call): Promise<void> {
  const { key = '', revision } = call.args;
  const entry = await readEntry(call, revision === undefined ? undefined : Number(revision));
  const operation = entry && operationOf(entry.message);
  if (entry === undefined || (operation !== 'PUT' && revision === undefined))
    throw new HttpError(404, 'key not found');
  const facts = [
    ['X-Nats-Kv-Name', key],
    ['X-Nats-Kv-Revision', String(entry.revision)],
    ['X-Nats-Kv-Created', entry.created],
    ['X-Nats-Kv-Delta', '0'],
    ['X-Nats-Kv-Operation', operation!],
  ].flat();
  const { message } = entry;
  call.respond(200, [...bytesType, ...facts, ...encodeHttpHeaders(message)], message.payload);
}

/** Returns the revision. */
async function storeEntry(call: Call, expected: string | undefined, own: Fields): Promise<number> {
  const condition: Fields =
    expected === undefined ? [] : [['Nats-Expected-Last-Subject-Sequence', expected]];
  const fields = withFields(storedFields(call), [...condition, ...own]);
  const storeIn = ({ writePrefix }: Bucket) => store(call, writePrefix + call.args.key, fields);
  const ack = await inBucket(call, storeIn);
  return asCount(ack['seq']);
}

/** The latest entry of the key, if `error` says that another revision was expected. Otherwise it throws `error`. */
async function conflictingEntry(call: Call, error: unknown): Promise<Entry> {
  if (!(error instanceof HttpError) || !wrongLastSequence.has(error.errCode)) throw error;
  const last = await readEntry(call).catch((other: unknown) => {
    throw other instanceof HttpError && other.status === 403 ? error : other;
  });
  if (last === undefined) throw error;
  return last;
}

const idOf = (fields: Fields): string => fieldOf({ fields }, 'Nats-Msg-Id') ?? '';

/** A stream with one replica checks the revision before the id, so a repeated request conflicts with its own first attempt. */
function isRepeated(call: Call, { message }: Entry): boolean {
  const id = idOf(storedFields(call));
  return id !== '' && id === idOf(message.fields);
}

async function write(call: Call, expected: string | undefined, own: Fields = []): Promise<void> {
  const revision = await storeEntry(call, expected, own).catch(async (error: unknown) => {
    if (idOf(storedFields(call)) === '') throw error;
    const last = await conflictingEntry(call, error);
    if (!isRepeated(call, last)) throw error;
    return last.revision;
  });
  call.respondJson(String(revision));
}

/** A key that was deleted still has a revision, that of its marker. */
async function create(call: Call): Promise<void> {
  const revision = await storeEntry(call, '0', []).catch(async (error: unknown) => {
    const last = await conflictingEntry(call, error);
    if (operationOf(last.message) !== 'PUT') return storeEntry(call, String(last.revision), []);
    if (!isRepeated(call, last)) throw error;
    return last.revision;
  });
  call.respondJson(String(revision));
}

function remove(call: Call): Promise<void> {
  const { previousRevision, purge } = call.args;
  if (purge !== 'true') return write(call, previousRevision, [['KV-Operation', 'DEL']]);
  return write(call, previousRevision, [
    ['KV-Operation', 'PURGE'],
    ['Nats-Rollup', 'sub'],
  ]);
}

async function listKeys(call: Call): Promise<void> {
  const read = ({ stream, storedPrefix }: Bucket) =>
    readLatest(call, {
      stream,
      filter: storedPrefix + (call.args.filter ?? '>'),
      headersOnly: true,
      tooLong: 'the bucket has too many keys; use a filter',
      encode: (message) =>
        operationOf(message) === 'PUT'
          ? JSON.stringify(utf8Of(message.subject.slice(storedPrefix.length)))
          : undefined,
    });
  await sendList(call, await inBucket(call, read, (keys) => keys.length === 0));
}

export const keyValueRoutes: readonly Route[] = [
  {
    id: 'getKey',
    method: 'GET',
    path,
    summary: 'Read the value of a key.',
    query: ['revision', 'timeout', ...jetStreamQuery],
    result: 'value',
    handle: get,
  },
  {
    id: 'putKey',
    method: 'PUT',
    path,
    summary: 'Set the value of a key.',
    query: ['previousRevision', 'timeout', ...jetStreamQuery],
    header: 'Idempotency-Key',
    body: 'payload',
    result: 'revision',
    handle: (call) => write(call, call.args.previousRevision),
  },
  {
    id: 'createKey',
    method: 'POST',
    path,
    summary: 'Set the value of a key that does not exist.',
    query: ['timeout', ...jetStreamQuery],
    header: 'Idempotency-Key',
    body: 'payload',
    result: 'revision',
    handle: create,
  },
  {
    id: 'deleteKey',
    method: 'DELETE',
    path,
    summary: 'Delete a key.',
    query: ['purge', 'previousRevision', 'timeout', ...jetStreamQuery],
    header: 'Idempotency-Key',
    result: 'revision',
    handle: remove,
  },
  {
    id: 'listKeys',
    method: 'GET',
    path: '/v1/kvm/buckets/{bucket}/keys',
    summary: 'List the keys of a bucket.',
    query: ['filter', ...jetStreamQuery],
    result: 'keys',
    handle: listKeys,
  },
];
