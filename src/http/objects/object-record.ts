/**
 * The record that describes an object, as the official clients write it. An object is a series of chunks on a subject of their own,
 * and it exists once a record names that subject.
 */
import type { Call } from '../call.ts';
import { HttpError, wrongLastSequence } from '../http-error.ts';
import { asCount, asObject, asText, type JsonObject, jsonBytes, store } from '../jetstream-api.ts';
import { type Fields, fieldOf, utf8Of } from '../message.ts';
import { parameters } from '../parameters.ts';
import { readStored } from '../read-stored.ts';

export interface ObjectPlace {
  readonly bucket: string;
  /** A latin1 string of its bytes. */
  readonly name: string;
}

export interface ObjectRecord {
  readonly json: JsonObject;
  /** The last token of the subject of its chunks. */
  readonly id: string;
  readonly size: number;
  readonly chunks: number;
  readonly digest: string;
  readonly isDeleted: boolean;
  /** A link has no chunks. Its name is empty if it leads to a whole bucket. */
  readonly link: ObjectPlace | undefined;
  readonly revision: number;
  /** RFC 3339. */
  readonly modified: string;
  /** The `Nats-Msg-Id` of the write that has stored it. */
  readonly writeId?: string | undefined;
}

/** Other writers of the same name can overtake a change so many times. */
const attemptsMax = 200;

export const streamOf = (bucket: string): string => `OBJ_${bucket}`;
export const chunkSubject = (bucket: string, id: string): string => `$O.${bucket}.C.${id}`;
export const allRecords = (bucket: string): string => `$O.${bucket}.M.>`;

/** With padding, which Node's `base64url` leaves out. */
const urlBase64 = (bytes: Buffer): string =>
  bytes.toString('base64').replaceAll('+', '-').replaceAll('/', '_');

export const encodeDigest = (sha256: Buffer): string => `SHA-256=${urlBase64(sha256)}`;

const recordSubject = ({ bucket, name }: ObjectPlace): string =>
  `$O.${bucket}.M.${urlBase64(Buffer.from(name, 'latin1'))}`;

const bytesOf = (value: unknown): string => Buffer.from(asText(value)).latin1Slice();

/** Anybody who may write to the bucket can store a record, and parts of it go into subjects. Undefined: it is not valid. */
export function decodeRecord(
  payload: Buffer,
  revision: number,
  modified: string,
): ObjectRecord | undefined {
  try {
    const json = asObject(JSON.parse(payload.toString()));
    const { link: target } = asObject(json['options'] ?? {});
    const { bucket, name } = asObject(target ?? {});
    const link = target ? { bucket: asText(bucket), name: bytesOf(name) } : undefined;
    const id = asText(json['nuid']);
    if (!/^[\w-]*$/.test(id) || (link && !parameters.bucket.accepts(link.bucket))) return undefined;
    const [size, chunks] = [asCount(json['size'] ?? 0), asCount(json['chunks'] ?? 0)];
    const [digest, isDeleted] = [asText(json['digest']), json['deleted'] === true];
    return { json, id, size, chunks, digest, isDeleted, link, revision, modified };
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof HttpError) return undefined;
    throw error;
  }
}

/** Encodes the information about an object that callers get. */
export function encodeInfo({ json, size, digest, modified, revision }: ObjectRecord): string {
  return JSON.stringify({ name: asText(json['name']), size, digest, modified, revision });
}

/** The headers that were stored with the object. */
export function fieldsOf({ json: { headers } }: ObjectRecord): Fields {
  return Object.entries(typeof headers === 'object' ? (headers ?? {}) : {}).flatMap(
    ([name, values]) => [values].flat().map((value) => [name, bytesOf(value)] as const),
  );
}

export function encodeHeaders(fields: Fields): Record<string, string[]> | undefined {
  const headers: Record<string, string[]> = Object.create(null);
  for (const [name, value] of fields) (headers[name] ??= []).push(utf8Of(value));
  return fields.length === 0 ? undefined : headers;
}

/** Undefined: the name has never been used. */
export async function readRecord(
  call: Call,
  place: ObjectPlace,
): Promise<ObjectRecord | undefined> {
  const entry = await readStored(call, streamOf(place.bucket), recordSubject(place));
  if (entry === undefined) return undefined;
  const record = decodeRecord(entry.message.payload, entry.revision, entry.created);
  if (record === undefined) throw new HttpError(502, 'the record of the object is not valid');
  return { ...record, writeId: fieldOf(entry.message, 'Nats-Msg-Id') };
}

/**
 * Replaces the record with what `change` makes of it. It does so only if nobody else has replaced it meanwhile, so that every record is
 * replaced exactly once, and its chunks are removed by exactly one writer. Returns the record that was replaced, and the new revision.
 * If the stream has seen `writeId` before, nothing is replaced.
 */
export async function replaceRecord(
  call: Call,
  place: ObjectPlace,
  writeId: string | undefined,
  change: (old: ObjectRecord | undefined) => object,
): Promise<{ old: ObjectRecord | undefined; revision: number; isRepeat: boolean }> {
  for (let attempt = 1; ; attempt++) {
    const old = await readRecord(call, place);
    if (writeId !== undefined && old?.writeId === writeId)
      return { old: undefined, revision: old.revision, isRepeat: true };
    const fields: Fields = [
      ...(writeId === undefined ? [] : [['Nats-Msg-Id', writeId] as const]),
      ['Nats-Rollup', 'sub'],
      ['Nats-Expected-Last-Subject-Sequence', String(old?.revision ?? 0)],
    ];
    try {
      const ack = await store(call, recordSubject(place), fields, jsonBytes(change(old)));
      const isRepeat = ack['duplicate'] === true;
      return { old: isRepeat ? undefined : old, revision: asCount(ack['seq']), isRepeat };
    } catch (error) {
      const isOvertaken = error instanceof HttpError && wrongLastSequence.has(error.errCode);
      if (!isOvertaken || attempt === attemptsMax) throw error;
    }
  }
}
