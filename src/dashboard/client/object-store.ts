/** Objects (ADR-20): chunks on a subject of their own, and a description under the encoded name. */
import { nuid } from '@nats-io/nats-core';
import { bytes } from '../format.ts';
import { api, getMessage, messagesFrom, request } from './jetstream-api.ts';
import { encode, fromBase64, type Message, type Revision, textOf, toBase64Url } from './message.ts';
import { connected } from './session.ts';

export interface ObjectInfo {
  name: string;
  bucket: string;
  nuid: string;
  size: number;
  chunks: number;
  digest?: string;
  deleted?: boolean;
  options?: { link?: object; max_chunk_size?: number };
}

/** The page holds an object in memory. */
const objectBytesMax = 64 * 1024 * 1024;
const chunkBytesMax = 128 * 1024;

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

export async function readObject(info: ObjectInfo): Promise<Blob> {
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
    if (size >= info.size) break;
  }
  const blob = new Blob(chunks, { type: 'application/octet-stream' });
  // Some clients leave out the padding.
  const isWhole =
    size === info.size &&
    (!isSecureContext || (await digestOf(blob)).startsWith(info.digest ?? ''));
  if (!isWhole)
    throw new Error(
      'The object is damaged, or was replaced in the meantime. Refresh, and try again.',
    );
  return blob;
}

export async function writeObject(bucket: string, file: File): Promise<void> {
  const info = await describe(bucket, file);
  const subject = `$O.${bucket}.M.${toBase64Url(encode(file.name))}`;
  const last = await getMessage(`OBJ_${bucket}`, { last_by_subj: subject });
  if (last && !objectInfoOf(last)?.deleted)
    throw new Error(`${file.name} already exists. Delete it first.`);
  const step = info.options.max_chunk_size;
  try {
    for (let at = 0; at < file.size; at += step) {
      await request(
        chunkSubject(info),
        new Uint8Array(await file.slice(at, at + step).arrayBuffer()),
      );
    }
  } catch (error) {
    await purgeChunks(info).catch(() => {});
    throw error;
  }
  await writeInfo(info, last ?? { subject, sequence: 0 });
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
  await writeInfo({ ...info, deleted: true, size: 0, chunks: 0, digest: '' }, revision);
  if (info.nuid !== '') await purgeChunks(info);
}

function writeInfo(info: ObjectInfo, { subject, sequence }: Revision): Promise<unknown> {
  const headers = `Nats-Rollup: sub\nNats-Expected-Last-Subject-Sequence: ${sequence}`;
  return request(subject, JSON.stringify({ ...info, mtime: new Date() }), headers);
}

function purgeChunks(info: ObjectInfo): Promise<unknown> {
  return api(`STREAM.PURGE.OBJ_${info.bucket}`, { filter: chunkSubject(info) });
}
