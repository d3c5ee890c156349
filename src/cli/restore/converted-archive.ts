/** Reads the messages in the backup of a stream, and makes the archive of another stream from them. */

import { createReadStream } from 'node:fs';
import { countOf, type Json, objectOf, parseObject, textOf } from '../../base/foreign-json.ts';
import { goJson } from '../../base/go-json.ts';
import { nanosToBigInt } from '../../base/nanos.ts';
import {
  type ArchiveEntry,
  archiveNames,
  SnapshotReader,
  SnapshotWriter,
} from '../../store/format/snapshot-archive.ts';
import { archiveIn } from '../backup/saved-contents.ts';
import { parseExactly } from '../client/exact-json.ts';

class OlderFormatError extends Error {}

export interface Conversion {
  config(saved: Json): Json;
  keepsConsumer(config: Json): boolean;
  /** Changes the `config` or `state` of a consumer. Undefined: it stays as it is. */
  consumer?(saved: Json): Json | undefined;
  /** The configurations of more consumers, which begin behind the saved messages. Of two with one name, the saved or the first one counts. */
  readonly addedConsumers?: readonly Json[];
  /** New messages get higher sequences than this. */
  readonly lastSequenceMin?: number;
  /** Undefined: it is left out. */
  message(saved: ArchiveEntry): ArchiveEntry | undefined;
}

/** The value of `restoredHeader`. `identity` is that of the saved stream, or empty. */
export function originOf({ timeHi, timeLo, sequence }: ArchiveEntry, identity: string): string {
  return `${nanosToBigInt(timeHi, timeLo)} ${sequence} ${identity}`.trimEnd();
}

/** The entries in their order, some at a time. Those with the sequence 0 come first, and are the state and the consumers. */
export async function* entriesOf(folder: string): AsyncGenerator<ArchiveEntry[]> {
  const entries: ArchiveEntry[] = [];
  const refuse = (): never => {
    throw new OlderFormatError(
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

/** The state and the consumers. It is empty for an archive of the older format. */
export async function readHead(folder: string): Promise<Json[]> {
  const head: Json[] = [];
  try {
    for await (const entries of entriesOf(folder)) {
      for (const { sequence, payload } of entries) {
        if (sequence > 0) return head;
        head.push(parseObject(payload.toString()) ?? {});
      }
    }
  } catch (error) {
    if (!(error instanceof OlderFormatError)) throw error;
  }
  return head;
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

function changedConsumer(entry: ArchiveEntry, how: Conversion): ArchiveEntry {
  const changed = how.consumer?.(parseExactly(entry.payload));
  return changed === undefined ? entry : { ...entry, payload: Buffer.from(goJson(changed)) };
}

/** The state says how many consumers follow it. */
function writeHead(writer: SnapshotWriter, head: readonly ArchiveEntry[], how: Conversion): void {
  const jsonOf = ({ payload }: ArchiveEntry): Json => parseObject(payload.toString()) ?? {};
  const consumers = head.filter(
    (one) =>
      one.name.startsWith(archiveNames.consumers) &&
      how.keepsConsumer(objectOf(jsonOf(one).config)),
  );
  const [first] = head as [ArchiveEntry];
  const byName = new Map(consumers.map((one) => [one.name, changedConsumer(one, how)]));
  const saved = jsonOf(first);
  const last_seq = Math.max(countOf(saved.last_seq), how.lastSequenceMin ?? 0);
  const end = { consumer_seq: 0, stream_seq: last_seq };
  for (const config of how.addedConsumers ?? []) {
    const name =
      archiveNames.consumers + Buffer.from(textOf(config.durable_name)).toString('latin1');
    const payload = Buffer.from(goJson({ config, state: { delivered: end, ack_floor: end } }));
    if (!byName.has(name)) byName.set(name, { ...first, name, payload });
  }
  const state = { ...saved, last_seq, consumer_count: byName.size };
  writer.add({ ...first, payload: Buffer.from(JSON.stringify(state)) });
  for (const consumer of byName.values()) writer.add(consumer);
}
