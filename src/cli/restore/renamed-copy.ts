/**
 * A stream that is restored under another name must not disturb the one that exists. So it listens on no subject of the original,
 * copies and republishes nothing, and has no push consumers, which would deliver to the applications.
 */
import { type Json, listOf, parseObject, textOf } from '../../base/foreign-json.ts';
import type { ArchiveEntry } from '../../store/format/snapshot-archive.ts';
import { bucketPrefixes } from '../stream-names.ts';
import type { Conversion } from './converted-archive.ts';

const prefixOf = (stream: string): string =>
  Object.values(bucketPrefixes).find((prefix) => stream.startsWith(prefix)) ?? '';

/** The copy of a bucket is a bucket too. */
export const nameOfCopy = (saved: string, given: string): string =>
  given.startsWith(prefixOf(saved)) ? given : prefixOf(saved) + given;

export function renamedCopy(saved: string, name: string): Conversion {
  const prefix = prefixOf(saved);
  const bucket = name.slice(prefix.length);
  if (prefix !== '' && !/^[\w-]+$/.test(bucket))
    throw new Error(`"${bucket}" cannot be the name of a bucket: use letters, digits, "-" and "_"`);
  const moved = (subject: string): string =>
    prefix === '' ? subject : subject.replace(/(?<=^\$(?:KV|O)\.)[^.]+/, bucket);
  const subjectsOf = ({ subjects }: Json): string[] => {
    if (prefix === bucketPrefixes.keyValue) return [`$KV.${bucket}.>`];
    return prefix === '' || !subjects ? [name] : listOf(subjects).map(textOf).map(moved);
  };
  return {
    config: (config) => ({
      ...config,
      name,
      subjects: subjectsOf(config),
      // Messages that only its push consumers wanted would be removed at once.
      retention: config.retention === 'interest' ? 'limits' : config.retention,
      mirror: undefined,
      mirror_direct: undefined,
      sources: undefined,
      republish: undefined,
      subject_transform: undefined,
    }),
    keepsConsumer: ({ deliver_subject }) => prefix === '' && !deliver_subject,
    message: (entry) => ({ ...entry, name: moved(entry.name), payload: payloadIn(bucket, entry) }),
  };
}

/** The description of an object names its store, and so does a link to another object in it. */
function payloadIn(bucket: string, { name, payload }: ArchiveEntry): Buffer {
  const info = /^\$O\.[^.]+\.M\./.test(name) ? parseObject(payload.toString()) : undefined;
  if (info === undefined) return payload;
  return Buffer.from(
    JSON.stringify(info, (key, value: unknown) =>
      key === 'bucket' && value === info.bucket ? bucket : value,
    ),
  );
}
