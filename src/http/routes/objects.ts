/** Object stores, in the format of the official clients. Bodies are streamed in both directions. */
import { rfc3339 } from '../../base/rfc3339.ts';
import { bytesType, type Call } from '../call.ts';
import { badRequest, HttpError } from '../http-error.ts';
import { readLatest, sendList } from '../latest-entries.ts';
import { encodeHttpHeaders, fieldsOfRequest, idOfWrite, utf8Of } from '../message.ts';
import { ChunkWriter, checkMayPurge, purgeChunks } from '../objects/chunks.ts';
import {
  allRecords,
  chunkSubject,
  decodeRecord,
  encodeHeaders,
  encodeInfo,
  fieldsOf,
  type ObjectPlace,
  type ObjectRecord,
  readRecord,
  replaceRecord,
  streamOf,
} from '../objects/object-record.ts';
import { sendObject } from '../objects/send-object.ts';
import { jetStreamQuery } from '../parameters.ts';
import type { Route } from '../route.ts';

const path = '/v1/obj/{bucket}/{object}';
const linksMax = 8;

const placeOf = ({ args }: Call): ObjectPlace => ({ bucket: args.bucket!, name: args.object! });

function existing(record: ObjectRecord | undefined): ObjectRecord {
  if (record === undefined || record.isDeleted) throw new HttpError(404, 'object not found');
  return record;
}

async function get(call: Call): Promise<void> {
  let place = placeOf(call);
  let record = existing(await readRecord(call, place));
  for (let links = 0; record.link !== undefined; links++) {
    place = record.link;
    if (place.name === '') throw new HttpError(404, 'the object is a link to a bucket');
    if (links === linksMax) throw new HttpError(404, 'the links of the object do not end');
    record = existing(await readRecord(call, place));
  }
  const headers = [
    ...call.headers,
    ...bytesType,
    ...['Content-Length', String(record.size)],
    ...['ETag', `"${record.id}"`],
    ...['Last-Modified', new Date(record.modified).toUTCString()],
    ...encodeHttpHeaders({ fields: fieldsOf(record), status: 0 }),
  ];
  if (!call.isHead) return sendObject(call, place.bucket, record, headers);
  call.exchange.begin(200, headers);
  call.exchange.end();
}

/** To ignore one of these would overwrite an object that the caller wanted to keep. */
function refuseConditions({ exchange: { headers } }: Call): void {
  const names = ['if-match', 'if-none-match', 'if-unmodified-since', 'content-range'];
  const given = names.find((name) => headers[name] !== undefined);
  if (given !== undefined) throw badRequest(`objects do not support the header ${given}`);
}

async function put(request: Call): Promise<void> {
  refuseConditions(request);
  const call = request.detached();
  const place = placeOf(call);
  const { bucket } = place;
  const { random, clock } = call.client.connection.host;
  const headers = encodeHeaders(fieldsOfRequest(call.exchange.rawHeaders));
  checkMayPurge(call, bucket);
  // A bucket that does not exist is refused before the body is sent.
  await readRecord(call, place);
  const id = random.bytes(16).toString('hex');
  let mayBeStored = false;
  try {
    const content = await new ChunkWriter(call, chunkSubject(bucket, id)).write();
    const mtime = rfc3339(clock.nowNs());
    const json = { name: utf8Of(place.name), headers, bucket, nuid: id, mtime, ...content };
    const writeId = idOfWrite(call.idempotencyKey, [place.name, content.digest, headers]);
    const { old, revision, isRepeat } = await replaceRecord(call, place, writeId, () => {
      mayBeStored = true;
      return json;
    });
    if (isRepeat) await purgeChunks(call, bucket, id);
    else if (old !== undefined && !old.isDeleted) await purgeChunks(call, bucket, old.id);
    const { name, size, digest } = json;
    call.respondJson(JSON.stringify({ name, size, digest, revision }));
  } catch (error) {
    if (!mayBeStored || isRefusal(error)) await purgeChunks(call, bucket, id);
    throw error;
  }
}

/** Whether it is certain that nothing was stored. Without a response, the record may be there, and then it needs its chunks. */
const isRefusal = (error: unknown): boolean =>
  error instanceof HttpError && (error.errCode !== undefined || [403, 413].includes(error.status));

async function remove(request: Call): Promise<void> {
  refuseConditions(request);
  const call = request.detached();
  const place = placeOf(call);
  checkMayPurge(call, place.bucket);
  const writeId = idOfWrite(call.idempotencyKey, [place.name]);
  const { old } = await replaceRecord(call, place, writeId, (record) => ({
    ...existing(record).json,
    deleted: true,
    size: 0,
    chunks: 0,
    digest: '',
  }));
  if (old !== undefined) await purgeChunks(call, place.bucket, old.id);
  call.respond(204);
}

async function list(call: Call): Promise<void> {
  const bucket = call.args.bucket!;
  const entries = await readLatest(call, {
    stream: streamOf(bucket),
    filter: allRecords(bucket),
    headersOnly: false,
    tooLong: 'the bucket has too many objects to list them',
    encode({ payload }, { streamSequence, timeNs }) {
      const record = decodeRecord(payload, streamSequence, rfc3339(timeNs));
      return record === undefined || record.isDeleted ? undefined : encodeInfo(record);
    },
  });
  await sendList(call, entries);
}

export const objectRoutes: readonly Route[] = [
  {
    id: 'putObject',
    method: 'PUT',
    path,
    summary: 'Store the body as an object, and replace an object of that name.',
    query: ['timeout', ...jetStreamQuery],
    header: 'Idempotency-Key',
    body: 'stream',
    result: 'objectInfo',
    handle: put,
  },
  {
    id: 'getObject',
    method: 'GET',
    path,
    summary: 'Read an object.',
    query: ['timeout', ...jetStreamQuery],
    result: 'object',
    handle: get,
  },
  {
    id: 'deleteObject',
    method: 'DELETE',
    path,
    summary: 'Delete an object.',
    query: ['timeout', ...jetStreamQuery],
    header: 'Idempotency-Key',
    result: 'nothing',
    handle: remove,
  },
  {
    id: 'listObjects',
    method: 'GET',
    path: '/v1/objm/buckets/{bucket}/objects',
    summary: 'List the objects of a bucket.',
    query: jetStreamQuery,
    result: 'objects',
    handle: list,
  },
];
