/** Buckets of keys (ADR-8) and of objects (ADR-20) are streams with a prefix and certain settings. */
import type { Values } from '../parts/form.tsx';

export interface StreamKind {
  label: string;
  noun: string;
  prefix: string;
  configOf(name: string, values: Values): object;
}

function bucketConfig(name: string): object {
  if (!/^[\w-]+$/.test(name))
    throw new Error('The name of a bucket has letters, digits, - and _ only');
  return { discard: 'new', allow_rollup_hdrs: true, allow_direct: true };
}

export const plainStream: StreamKind = {
  label: 'Streams',
  noun: 'stream',
  prefix: '',
  configOf: (_, values) => ({
    subjects: values('Subjects')
      .split(/[\s,]+/)
      .filter(Boolean),
    retention: values('Retention'),
  }),
};

export const keyBucket: StreamKind = {
  label: 'Buckets',
  noun: 'bucket',
  prefix: 'KV_',
  configOf: (name, values) => ({
    ...bucketConfig(name),
    subjects: [`$KV.${name}.>`],
    max_msgs_per_subject: Number(values('History')),
    deny_delete: true,
  }),
};

export const objectStore: StreamKind = {
  label: 'Object stores',
  noun: 'object store',
  prefix: 'OBJ_',
  configOf: (name) => ({ ...bucketConfig(name), subjects: [`$O.${name}.C.>`, `$O.${name}.M.>`] }),
};

export const streamKinds = [plainStream, keyBucket, objectStore];

export const kindOf = (stream: string): StreamKind =>
  streamKinds.findLast(({ prefix }) => stream.startsWith(prefix) && stream !== prefix) ??
  plainStream;
