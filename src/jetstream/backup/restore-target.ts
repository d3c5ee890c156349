/**
 * Takes an archive apart into a stream that is being restored. Version 2: messages are staged as they come, with
 * their sequences and times; consumers are kept until the end. Version 1: files are gathered one by one, to be
 * written by whoever owns the directory.
 */

import { parseObject } from '../../base/foreign-json.ts';
import { nanosToBigInt } from '../../base/nanos.ts';
import { headerValue } from '../../deliver/message-header.ts';
import { senderBytesOf } from '../../deliver/sender-headers.ts';
import {
  type ArchiveEntry,
  type ArchiveTarget,
  archiveNames,
} from '../../store/format/snapshot-archive.ts';
import { parseMessageTtl } from '../../store/message-ttl.ts';
import type { NewMsg, StreamStore } from '../../store/stream-store.ts';
import { decodePositions, type SavedPosition } from './saved-positions.ts';

/** A file of version 1. */
export interface ArchiveFile {
  readonly path: string;
  readonly bytes: Buffer;
}

/** Blocks have 8 MiB at most, records 32 MiB. */
const fileBytesMax = 64 << 20;
const consumersMax = 100_000;

interface RestoredState {
  readonly messages: number;
  readonly first_seq: number;
  readonly last_seq: number;
  readonly consumer_count: number;
}

export class RestoreError extends Error {}

/** What was given must not be more than this; -1: any size. */
export interface RestoreLimits {
  readonly payloadMax: number;
  readonly msgSizeMax: number;
  readonly nowSeconds: number;
}

export class RestoreTarget implements ArchiveTarget {
  /** Of version 2: set once state.json was read. */
  state: RestoredState | undefined;
  /** Of version 2: those of the mirror or the sources, if the archive has them. */
  positions: readonly SavedPosition[] = [];
  /** Of version 2: the consumers' names and JSON. */
  readonly consumers: [name: string, json: Buffer][] = [];
  /** Of version 1: files that are complete and were not written yet. */
  readonly files: ArchiveFile[] = [];
  private readonly openStore: (state: RestoredState) => StreamStore;
  private readonly limits: RestoreLimits;
  private store: StreamStore | undefined;
  private file: { path: string; size: number; parts: Buffer[]; bytes: number } | undefined;

  /** `openStore` gives the store that takes the messages; the state is known by then. */
  constructor(openStore: (state: RestoredState) => StreamStore, limits: RestoreLimits) {
    this.openStore = openStore;
    this.limits = limits;
  }

  onEntry(entry: ArchiveEntry): void {
    if (this.state === undefined) this.readState(entry);
    else if (this.consumers.length < this.state.consumer_count) this.readConsumer(entry);
    else this.readMsg(entry);
  }

  private readState({ name, payload }: ArchiveEntry): void {
    if (name !== archiveNames.state) throw new RestoreError('expected state.json first');
    const given: (Partial<RestoredState> & { tnatsd_positions?: unknown }) | undefined =
      parseObject(payload.toString('utf8'));
    if (given === undefined)
      throw new RestoreError('invalid stream state: it is not a JSON object');
    const state = {
      messages: given.messages ?? 0,
      first_seq: given.first_seq ?? 0,
      last_seq: given.last_seq ?? 0,
      consumer_count: given.consumer_count ?? 0,
    };
    const error = stateError(state);
    if (error !== undefined) throw new RestoreError(`invalid stream state: ${error}`);
    const positions = decodePositions(given.tnatsd_positions);
    if (positions === undefined)
      throw new RestoreError('invalid stream state: the positions of its sources are damaged');
    this.positions = positions;
    this.state = state;
    this.store = this.openStore(state);
    if (state.first_seq > 1) this.skipTo(state.first_seq);
  }

  private readConsumer({ name, payload }: ArchiveEntry): void {
    if (!name.startsWith(archiveNames.consumers)) {
      throw new RestoreError(`expected consumer, found "${name}"`);
    }
    const consumer = Buffer.from(name.slice(archiveNames.consumers.length), 'latin1').toString();
    this.consumers.push([consumer, Buffer.from(payload)]);
  }

  private readMsg(entry: ArchiveEntry): void {
    const { sequence, header, payload, name } = entry;
    const store = this.store!;
    if (sequence === 0) throw new RestoreError('expected message sequence');
    if (sequence <= store.stagedLastSequence) {
      throw new RestoreError(`message sequence ${sequence} out of order`);
    }
    const size = header.length + payload.length;
    const { payloadMax, msgSizeMax } = this.limits;
    if (size > payloadMax && size - senderBytesOf(header) > payloadMax)
      throw new RestoreError(`message sequence ${sequence} exceeds maximum payload size`);
    if (msgSizeMax >= 0 && size > msgSizeMax) {
      throw new RestoreError(`message sequence ${sequence} exceeds maximum message size`);
    }
    this.skipTo(sequence);
    const expiresSeconds = this.expiresAt(entry);
    if (expiresSeconds > 0 && expiresSeconds < this.limits.nowSeconds) {
      store.stageSkip(sequence, entry.timeHi, entry.timeLo);
      return;
    }
    const msg: NewMsg = {
      subject: name,
      header: header.length === 0 ? undefined : header,
      payload,
      timeHi: entry.timeHi,
      timeLo: entry.timeLo,
      expiresSeconds,
      scheduleHi: 0,
      scheduleLo: 0,
      sequence,
    };
    store.stage(msg);
  }

  private expiresAt({ header, timeHi, timeLo }: ArchiveEntry): number {
    const text = header.length === 0 ? undefined : headerValue(header, 'Nats-TTL');
    if (text === undefined) return 0;
    const ttl = parseMessageTtl(text);
    if (ttl === undefined) throw new RestoreError('failed to parse message TTL');
    if (ttl <= 0) return ttl;
    return Number(nanosToBigInt(timeHi, timeLo) / 1_000_000_000n) + ttl;
  }

  /** What is missing before this sequence is skipped. */
  private skipTo(sequence: number): void {
    const store = this.store!;
    if (sequence - 1 > store.stagedLastSequence) {
      store.stageSkip(sequence - 1, store.stagedLastTimeHi, store.stagedLastTimeLo);
    }
  }

  /** The archive is complete: the sequences behind the last message are used, too. */
  finish(): void {
    if (this.state !== undefined) this.skipTo(this.state.last_seq + 1);
    else if (this.file !== undefined) throw new RestoreError('backup was truncated');
  }

  // ---- version 1 ----

  onFile(path: string, size: number): void {
    if (size > fileBytesMax) throw new RestoreError(`file "${path}" is too large`);
    this.file = { path, size, parts: [], bytes: 0 };
    if (size === 0) this.closeFile();
  }

  onFileBytes(bytes: Buffer): void {
    const { file } = this;
    if (file === undefined) throw new RestoreError('unexpected bytes');
    file.parts.push(Buffer.from(bytes));
    file.bytes += bytes.length;
    if (file.bytes >= file.size) this.closeFile();
  }

  private closeFile(): void {
    const { path, parts } = this.file!;
    this.files.push({ path, bytes: Buffer.concat(parts) });
    this.file = undefined;
  }
}

function stateError(state: RestoredState): string | undefined {
  const { messages, first_seq: first, last_seq: last, consumer_count: consumers } = state;
  const numbers = [messages, first, last, consumers];
  if (!numbers.every((n) => Number.isSafeInteger(n) && n >= 0)) return 'no valid numbers';
  if (consumers > consumersMax) return 'too many consumers';
  if (first === 0) return last !== 0 || messages !== 0 ? inconsistent : undefined;
  if (first > last) return first - 1 !== last || messages !== 0 ? inconsistent : undefined;
  return messages > last - first + 1 ? 'message count exceeds sequence range' : undefined;
}

const inconsistent = 'inconsistent message count or sequence range';
