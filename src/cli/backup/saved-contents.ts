/** Reads what the backup of one stream contains, in the format of nats-server 2.15 or in the older one. */

import { Buffer } from 'node:buffer';
import { createReadStream } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { countOf, type Json, objectOf, parseObject, textOf } from '../../base/foreign-json.ts';
import { nanosToBigInt } from '../../base/nanos.ts';
import { parseRfc3339 } from '../../base/rfc3339.ts';
import { streamIdentity } from '../../jetstream/stream/stream-identity.ts';
import { decodeConsumerState } from '../../store/format/consumer-state.ts';
import {
  type ArchiveEntry,
  type ArchiveTarget,
  archiveNames,
  SnapshotReader,
} from '../../store/format/snapshot-archive.ts';

export interface SavedConsumer {
  readonly config: Json;
  /** Has `delivered` and `ack_floor`, like the info of a consumer. */
  readonly state: Json;
}

export interface SavedContents {
  readonly config: Json;
  readonly messages: number;
  readonly subjects: number;
  /** No message counts for more than this towards `max_bytes`. */
  readonly messageBytesMax: number;
  readonly firstSequence: number;
  readonly lastSequence: number;
  /** The time of the last message before the one that was asked for, or an earlier time. Undefined if there is no such message. */
  readonly precedingTimeMs: number | undefined;
  readonly lastTimeMs: number;
  /** False for the older format, of which only the first and the last message are known. */
  readonly listsMessages: boolean;
  /** The time of the message that was asked for. Undefined if the backup does not say. */
  readonly sampleTimeMs: number | undefined;
  /** The archive has the positions of the mirror or the sources. */
  readonly hasPositions?: boolean;
  readonly consumers: ReadonlyMap<string, SavedConsumer>;
}

/** What a store adds to the subject, headers and payload of a message, at most. */
const recordOverheadBytes = 34;

export const recordBytesOf = ({ name, header, payload }: ArchiveEntry): number =>
  recordOverheadBytes + name.length + header.length + payload.length;

export const descriptionName = 'backup.json';

export async function archiveIn(folder: string): Promise<string> {
  const name = (await readdir(folder)).find((one) => one.endsWith('.s2'));
  if (name === undefined) throw new Error(`${folder} has no archive`);
  return join(folder, name);
}

/** What is saved beside the archive. `created` is the stream's time in RFC 3339, and is empty unless `tnatsd backup` has recorded it. */
export async function readDescription(
  folder: string,
): Promise<{ config: Json; state: Json; created: string }> {
  const json = parseObject(await readFile(join(folder, descriptionName), 'utf8')) ?? {};
  const { config, state, tnatsd_created } = json;
  return { config: objectOf(config), state: objectOf(state), created: textOf(tnatsd_created) };
}

/** By this, streams that copied the saved one know it. It is empty if the backup does not say when that was created. */
export async function readIdentity(folder: string): Promise<string> {
  const createdNs = parseRfc3339((await readDescription(folder)).created);
  return createdNs === undefined ? '' : streamIdentity({ createdNs });
}

/** Reads the whole archive, and rejects if it is damaged or cut off. */
export async function readContents(folder: string, sampleSequence = 0): Promise<SavedContents> {
  const { config, state } = await readDescription(folder);
  const contents = new Contents(config, state, sampleSequence);
  const reader = new SnapshotReader(contents);
  for await (const chunk of createReadStream(await archiveIn(folder))) reader.push(chunk as Buffer);
  reader.finish();
  contents.addConsumersOfFiles();
  return contents;
}

class Contents implements SavedContents, ArchiveTarget {
  readonly config: Json;
  messages: number;
  readonly subjects: number;
  messageBytesMax: number;
  readonly firstSequence: number;
  readonly lastSequence: number;
  precedingTimeMs: number | undefined;
  readonly lastTimeMs: number;
  listsMessages = false;
  sampleTimeMs: number | undefined;
  hasPositions = false;
  readonly consumers = new Map<string, SavedConsumer>();
  private readonly sampleSequence: number;
  /** The files of consumers in the older format, by path. */
  private readonly files = new Map<string, Buffer[]>();
  private file: Buffer[] | undefined;

  /** The older format has blocks instead of messages, so its numbers come from `state`. */
  constructor(config: Json, state: Json, sampleSequence: number) {
    this.config = config;
    this.messages = countOf(state.messages);
    this.lastSequence = countOf(state.last_seq);
    this.firstSequence = countOf(state.first_seq);
    this.subjects = countOf(state.num_subjects);
    this.messageBytesMax = countOf(state.bytes);
    this.lastTimeMs = Date.parse(textOf(state.last_ts));
    this.sampleSequence = sampleSequence;
    if (this.messages === 0) return;
    const firstTimeMs = Date.parse(textOf(state.first_ts));
    if (sampleSequence === this.firstSequence) this.sampleTimeMs = firstTimeMs;
    else if (sampleSequence > this.lastSequence) this.precedingTimeMs = this.lastTimeMs;
    else if (sampleSequence > this.firstSequence) this.precedingTimeMs = firstTimeMs;
  }

  onEntry(entry: ArchiveEntry): void {
    const { name, sequence, timeHi, timeLo, payload } = entry;
    if (sequence > 0) {
      this.messages++;
      this.messageBytesMax = Math.max(this.messageBytesMax, recordBytesOf(entry));
      if (sequence > this.sampleSequence) return;
      const timeMs = Number(nanosToBigInt(timeHi, timeLo) / 1_000_000n);
      if (sequence === this.sampleSequence) this.sampleTimeMs = timeMs;
      else this.precedingTimeMs = timeMs;
    } else if (name === archiveNames.state) {
      this.messages = 0;
      this.messageBytesMax = 0;
      this.listsMessages = true;
      this.hasPositions = Array.isArray(parseObject(payload.toString())?.tnatsd_positions);
    } else if (name.startsWith(archiveNames.consumers)) {
      const { config, state } = parseObject(payload.toString()) ?? {};
      const consumer = Buffer.from(name.slice(archiveNames.consumers.length), 'latin1').toString();
      this.consumers.set(consumer, { config: objectOf(config), state: objectOf(state) });
    }
  }

  onFile(path: string): void {
    if (path === 'errors.txt') throw new Error('the server could not read all files of the stream');
    this.file = path.startsWith('obs/') ? [] : undefined;
    if (this.file !== undefined) this.files.set(path, this.file);
  }

  onFileBytes(bytes: Buffer): void {
    this.file?.push(Buffer.from(bytes));
  }

  addConsumersOfFiles(): void {
    for (const [path, parts] of this.files) {
      const [, name = '', file] = path.split('/');
      if (file !== 'meta.inf') continue;
      const stored = decodeConsumerState(Buffer.concat(this.files.get(`obs/${name}/o.dat`) ?? []));
      const {
        Created: _,
        Name: __,
        ...config
      } = parseObject(Buffer.concat(parts).toString()) ?? {};
      const state = {
        delivered: { consumer_seq: stored.deliveredConsumer, stream_seq: stored.deliveredStream },
        ack_floor: { consumer_seq: stored.ackFloorConsumer, stream_seq: stored.ackFloorStream },
      };
      this.consumers.set(name, { config, state });
    }
  }
}
