/** Reads the messages in the backup of a stream, and makes the archive of another stream from them. */
import { createReadStream } from 'node:fs';
import { type Json, objectOf, parseObject } from '../../base/foreign-json.ts';
import {
  type ArchiveEntry,
  archiveNames,
  SnapshotReader,
  SnapshotWriter,
} from '../../store/format/snapshot-archive.ts';
import { archiveIn } from '../backup/saved-contents.ts';

export interface Conversion {
  config(saved: Json): Json;
  keepsConsumer(config: Json): boolean;
  /** Undefined: it is left out. */
  message(saved: ArchiveEntry): ArchiveEntry | undefined;
}

/** The entries in their order, some at a time. Those with the sequence 0 come first, and are the state and the consumers. */
export async function* entriesOf(folder: string): AsyncGenerator<ArchiveEntry[]> {
  const entries: ArchiveEntry[] = [];
  const refuse = (): never => {
    throw new Error(
      'it was saved by a nats-server before 2.15, so it can only be restored as it is: restore it on a spare tnatsd, and take a backup there',
    );
  };
  const reader = new SnapshotReader({
    onEntry: (one) =>
      void entries.push({
        ...one,
        header: Buffer.from(one.header),
        payload: Buffer.from(one.payload),
      }),
    onFile: refuse,
    onFileBytes: refuse,
  });
  for await (const chunk of createReadStream(await archiveIn(folder))) {
    reader.push(chunk as Buffer);
    if (entries.length > 0) yield entries.splice(0);
  }
  reader.finish();
}

/** The pieces of the new archive, of any size. */
export async function* convertArchive(folder: string, how: Conversion): AsyncGenerator<Buffer> {
  const writer = new SnapshotWriter();
  const head: ArchiveEntry[] = [];
  for await (const entries of entriesOf(folder)) {
    for (const entry of entries) {
      if (entry.sequence === 0) head.push(entry);
      else {
        if (head.length > 0) writeHead(writer, head.splice(0), how);
        const converted = how.message(entry);
        if (converted !== undefined) writer.add(converted);
      }
    }
    yield writer.take();
  }
  if (head.length > 0) writeHead(writer, head, how);
  writer.end();
  yield writer.take();
}

/** The state says how many consumers follow it. */
function writeHead(writer: SnapshotWriter, head: readonly ArchiveEntry[], how: Conversion): void {
  const jsonOf = ({ payload }: ArchiveEntry): Json => parseObject(payload.toString()) ?? {};
  const consumers = head.filter(
    (one) =>
      one.name.startsWith(archiveNames.consumers) &&
      how.keepsConsumer(objectOf(jsonOf(one).config)),
  );
  const state = { ...jsonOf(head[0]!), consumer_count: consumers.length };
  writer.add({ ...head[0]!, payload: Buffer.from(JSON.stringify(state)) });
  for (const consumer of consumers) writer.add(consumer);
}
