/**
 * Objects (ADR-20): chunks on a subject of their own, and a description under the encoded name. An upload first writes a
 * description that clients take for a deleted object. If the page goes away, that placeholder still leads to the chunks.
 */
import { nuid } from '@nats-io/nats-core';
import { bytes } from '../format.ts';
import type { Submission } from '../parts/submission.ts';
import { api, getMessage, messagesFrom, request } from './jetstream-api.ts';
import { encode, fromBase64, type Message, type Revision, textOf, toBase64Url } from './message.ts';
import { connected } from './session.ts';
import { changedError, writeOver } from './write-over.ts';

export interface ObjectInfo {
  name: string;
  bucket: string;
  nuid: string;
  size: number;
  chunks: number;
  digest?: string;
  deleted?: boolean;
  metadata?: Record<string, string>;
  options?: { link?: object; max_chunk_size?: number };
}

/** The page holds an object in memory. */
const objectBytesMax = 64 * 1024 * 1024;
const chunkBytesMax = 128 * 1024;

const uploadKey = 'tnatsd.upload';

export const isUnfinished = ({ deleted, metadata }: ObjectInfo): boolean =>
  deleted === true && metadata?.[uploadKey] !== undefined;

const asDeleted = (info: ObjectInfo): ObjectInfo => ({
  ...info,
  deleted: true,
  size: 0,
  chunks: 0,
  digest: '',
});

const chunkSubject = ({ bucket, nuid }: ObjectInfo): string => `$O.${bucket}.C.${nuid}`;

export function objectNameOf(subject: string): string {
  const token = subject.split('.')[3] ?? '';
  try {
    const data = fromBase64(token.replaceAll('-', '+').replaceAll('_', '/'));
    // nats.js encodes names as Latin-1.
    return textOf({ data, size: data.length }) ?? String.fromCharCode(...data);
  } catch {
    return token;
  }
}

/** Undefined: it is none. Any client may have written it: it must not lead a deletion to other buckets, or to a wildcard. */
export function objectInfoOf(message: Message): ObjectInfo | undefined {
  try {
    const info = JSON.parse(textOf(message) ?? '');
    if (!/^[\w-]*$/.test(info.nuid) || typeof info.size !== 'number') return undefined;
    return { ...info, name: objectNameOf(message.subject), bucket: message.subject.split('.')[1] };
  } catch {
    return undefined;
  }
}

function checkSize(size: number): void {
  if (size > objectBytesMax)
    throw new Error(`For objects larger than ${bytes(objectBytesMax)}, use the nats CLI`);
}

async function digestOf(blob: Blob): Promise<string> {
  const hash = await crypto.subtle.digest('SHA-256', await blob.arrayBuffer());
  return `SHA-256=${toBase64Url(new Uint8Array(hash))}`;
}

export async function readObject(info: ObjectInfo, submission: Submission): Promise<Blob> {
  checkSize(info.size);
  const chunks: BlobPart[] = [];
  let size = 0;
  for await (const { data } of messagesFrom(
    `OBJ_${info.bucket}`,
    1,
    chunkSubject(info),
    objectBytesMax,
  )) {
    chunks.push(data);
    size += data.length;
    advance(submission, size, info.size);
    if (size >= info.size) break;
  }
  const blob = new Blob(chunks, { type: 'application/octet-stream' });
  // Some clients leave out the padding.
  const isWhole =
    size === info.size &&
    (!isSecureContext || (await digestOf(blob)).startsWith(info.digest ?? ''));
  if (!isWhole)
    throw new Error(
      'The object is damaged, or was replaced in the meantime. Cancel, and try again.',
    );
  return blob;
}

/** Shows how far a transfer is. Throws if the user has cancelled it. */
function advance({ signal, report }: Submission, part: number, of: number): void {
  signal.throwIfAborted();
  report({ text: `${bytes(part)} of ${bytes(of)}`, part, of });
}

export async function writeObject(bucket: string, file: File, submission: Submission) {
  const info = await describe(bucket, file);
  const placeholder = await beginUpload(info);
  const abandon = async (error: unknown): Promise<never> => {
    // If this fails too, the list shows the upload as unfinished.
    await purgeChunks(info)
      .then(() => purgePlaceholder(info, placeholder))
      .catch(() => {});
    throw error;
  };
  await writeChunks(info, file, info.options.max_chunk_size, submission).catch(abandon);
  // Without a response, the object may exist, and then needs its chunks.
  await writeInfo(info, placeholder).catch((error: Error) =>
    typeof error.cause === 'number' ? abandon(error) : Promise.reject(error),
  );
}

async function beginUpload(info: ObjectInfo): Promise<Revision> {
  const subject = `$O.${info.bucket}.M.${toBase64Url(encode(info.name))}`;
  const last = await getMessage(`OBJ_${info.bucket}`, { last_by_subj: subject });
  const before = last && objectInfoOf(last);
  if (before && isUnfinished(before))
    throw new Error(`An upload of ${info.name} is unfinished. Delete it first.`);
  if (last && !before?.deleted) throw new Error(`${info.name} already exists. Delete it first.`);
  const placeholder = { ...asDeleted(info), metadata: { [uploadKey]: 'unfinished' } };
  return writeInfo(placeholder, last ?? { subject, sequence: 0 });
}

async function writeChunks(info: ObjectInfo, file: File, step: number, submission: Submission) {
  for (let at = 0; at < file.size; at += step) {
    advance(submission, at, file.size);
    const chunk = await file.slice(at, at + step).arrayBuffer();
    await request(chunkSubject(info), new Uint8Array(chunk));
  }
  advance(submission, file.size, file.size);
}

async function describe(bucket: string, file: File) {
  const { name, size } = file;
  checkSize(size);
  if (!isSecureContext)
    throw new Error('Browsers compute the digest of an object only on HTTPS or localhost');
  const step = Math.min(chunkBytesMax, connected().info?.max_payload ?? chunkBytesMax);
  return {
    name,
    bucket,
    size,
    nuid: nuid.next(),
    chunks: Math.ceil(size / step),
    digest: await digestOf(file),
    options: { max_chunk_size: step },
  };
}

export async function deleteObject(info: ObjectInfo, revision: Revision): Promise<void> {
  // Either step fails if there is a newer description. An upload that is still running then cannot finish.
  if (!isUnfinished(info)) await writeInfo(asDeleted(info), revision);
  else if ((await purgePlaceholder(info, revision)).purged === 0)
    throw changedError('This object was changed');
  if (info.nuid !== '') await purgeChunks(info);
}

function writeInfo(info: ObjectInfo, seen: Revision): Promise<Revision> {
  return writeOver(
    seen,
    'object',
    JSON.stringify({ ...info, mtime: new Date() }),
    'Nats-Rollup: sub',
  );
}

function purgePlaceholder({ bucket }: ObjectInfo, { subject, sequence }: Revision) {
  return api<{ purged: number }>(`STREAM.PURGE.OBJ_${bucket}`, {
    filter: subject,
    seq: sequence + 1,
  });
}

function purgeChunks(info: ObjectInfo): Promise<unknown> {
  return api(`STREAM.PURGE.OBJ_${info.bucket}`, { filter: chunkSubject(info) });
}
