/**
 * A consumer's files: its definition (meta.inf, meta.sum, meta.key) and its state (o.dat), in `obs/<name>` of its
 * stream, in nats-server's format.
 *
 * Everything is written through the committer's batches. So one sync covers a change together with what belongs to it,
 * and a replay repeats both in order:
 * - `markDirty` replaces the whole state a moment later, once for many changes. This takes longer for a consumer with
 *   very many pending or given-up messages, so that its cost is limited.
 * - `commit` makes one change durable with the next batch. If the journal has a state that contains the delivery, the
 *   change is a note of about twenty bytes. Otherwise the whole state is written, once for all changes of the batch.
 *   The owner changes its state before it calls. The batch that writes a state voids the notes before it, so
 *   they are never applied to a state that has gone back (a reset), and are still there when that batch fails.
 *
 * After a crash, the state is o.dat with the notes applied. If o.dat cannot be read, it is kept aside and reported.
 * The consumer then begins anew: it delivers acknowledged messages again, and loses none.
 */

import { dirname } from 'node:path';
import { invariant } from '../../base/invariant.ts';
import type { Clock, Random, Timer, Timers } from '../../platform/clock.ts';
import type { Disk } from '../../platform/disk.ts';
import { namesIn, removeMostlyEmpty, removeTree } from '../../platform/files/read-if-there.ts';
import { makeDirectory, moveFile, unfinishedSuffix } from '../../platform/files/replace-file.ts';
import type { CommitBatch, CommitParticipant, Committer } from '../committer.ts';
import { type ConsumerDelta, type ConsumerStore, consumerFlushMs } from '../consumer-store.ts';
import {
  directoryPermissions,
  filePermissions,
  type StoreEncryption,
} from '../file/store-parts.ts';
import { hasTrailer, withTrailer } from '../format/checksum-trailer.ts';
import { keyContexts, type StoreKey } from '../format/cipher.ts';
import {
  type ConsumerState,
  type ConsumerStateView,
  decodeConsumerFile,
  encodeConsumerState,
} from '../format/consumer-state.ts';
import { encodeMeta, metaHashNames, storeNames } from '../format/meta-files.ts';
import { createDefinitionKey, openDefinitionKey } from '../keys/definition-key.ts';
import { isPlainConsumerState } from '../keys/plain-files.ts';
import { readCommitted } from '../read-committed.ts';
import type { DamageReport } from '../stream-store.ts';
import { applyConsumerDelta, decodeDeltas, encodeDeltas, sortPending } from './consumer-delta.ts';

/** What a stream's store is given serves its consumers as well. */
export interface ConsumerStoreParts {
  readonly disk: Disk;
  readonly committer: Committer;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  /** Of the stream: name, directory, the same below the store directory, and where damaged parts go. */
  readonly name: string;
  readonly directory: string;
  readonly path: string;
  readonly quarantine: string;
  readonly encryption: StoreEncryption | undefined;
}

export interface ConsumerStoreOptions {
  readonly consumer: string;
  /** The JSON of meta.inf of a new consumer; undefined: it is there already. */
  readonly definition?: Buffer | undefined;
  readonly onDamage?: ((report: DamageReport) => void) | undefined;
}

/** Each so many pending or redelivered messages put the next write of the state off by another `consumerFlushMs`. */
const entriesPerFlush = 5000;
const flushMsMax = 5000;

/**
 * Rejects when the disk fails, or when no configured key opens meta.key. The definition of a new consumer is durable
 * with its first `flush`, in the same batch: who makes a consumer waits for one sync, not two.
 */
export async function openConsumerStore(
  parts: ConsumerStoreParts,
  options: ConsumerStoreOptions,
): Promise<FileConsumerStore> {
  const files = new ConsumerFiles(parts, options.consumer);
  if (options.definition === undefined) {
    files.key = await openDefinitionKey(parts, files.directory, files.keyContext);
    return new FileConsumerStore(files, await recoverState(files, options.onDamage));
  }
  await files.create();
  return new FileConsumerStore(files, undefined, options.definition);
}

/** Where a consumer's files are, and how they are read and sealed. */
class ConsumerFiles {
  readonly parts: ConsumerStoreParts;
  readonly consumer: string;
  /** Also the key of its notes. */
  readonly path: string;
  key: StoreKey | undefined;
  /** The state that was found has to be written again, because it lacks its checksum or its encryption. */
  needsRewrite = false;
  private removals = 0;

  constructor(parts: ConsumerStoreParts, consumer: string) {
    this.parts = parts;
    this.consumer = consumer;
    this.path = `${parts.path}/${storeNames.consumers}/${consumer}`;
  }

  get directory(): string {
    return `${this.parts.directory}/${storeNames.consumers}/${this.consumer}`;
  }

  get keyContext(): string {
    return keyContexts.consumer(this.parts.name, this.consumer);
  }

  /** A directory without anything of an earlier consumer of that name, and a key. */
  async create(): Promise<void> {
    const { parts, directory } = this;
    while (!(await parts.committer.makeDirectory(this.path))) await this.destroy();
    this.key = await createDefinitionKey(parts, directory, this.keyContext);
  }

  /**
   * The definition goes first: without it there is no consumer, whatever else a crash leaves. `onGone` is called in that moment.
   * Resolves when no crash can bring the consumer back.
   */
  async destroy(onGone?: () => void): Promise<void> {
    const { parts, directory, path } = this;
    const { disk, committer } = parts;
    let isSynced = true;
    let wasWritten = true;
    // Otherwise an earlier attempt, also of another process, may have removed the definition without a sync.
    const isFirstAttempt = this.removals++ === 0 && onGone !== undefined;
    await committer.remove([path], async () => {
      await disk.unlink(`${directory}/${storeNames.meta}`).catch((error: NodeJS.ErrnoException) => {
        if (error.code !== 'ENOENT') throw error;
        wasWritten = false;
      });
      onGone?.();
      if (!wasWritten && isFirstAttempt) return;
      await disk.syncDirectory(directory).catch(() => (isSynced = false));
    });
    // A journal that has not recorded the removal would write the definition again, as long as its directory is there.
    const isDurable = isSynced && committer.error === undefined;
    let isRemoved = false;
    try {
      // The files of a short-lived consumer have never left the journal.
      await (wasWritten ? removeTree : removeMostlyEmpty)(disk, directory);
      isRemoved = true;
      if (!isDurable) await disk.syncDirectory(dirname(directory));
    } catch (error) {
      const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT' && !isRemoved;
      if (isMissing && (await disk.stat(directory)) === undefined) return;
      if (!isSynced) committer.syncLater?.(path);
      committer.syncLater?.(dirname(path));
      throw error;
    }
  }

  /** o.dat with what the committer has not written yet; undefined: there is none. */
  readState(): Promise<Buffer | undefined> {
    const file = this.parts.committer.file(`${this.path}/${storeNames.consumerState}`);
    return readCommitted(file);
  }

  seal(plain: Buffer): Buffer {
    return this.key === undefined ? plain : this.key.seal(plain, this.parts.random);
  }

  open(sealed: Buffer): Buffer {
    if (this.key === undefined || sealed.length === 0) return sealed;
    try {
      return this.key.open(sealed);
    } catch (error) {
      // nats-server gives a consumer its first key before it seals the state, and may have ended in between.
      if (!isPlainConsumerState(sealed)) throw error;
      this.needsRewrite = true;
      return sealed;
    }
  }

  /** Puts a file aside. Returns where it is now. */
  async quarantine(name: string): Promise<string> {
    const { parts, directory, path } = this;
    const aside = `${parts.quarantine}/${storeNames.consumers}/${this.consumer}`;
    await makeDirectory(parts.disk, aside, directoryPermissions);
    const taken = new Set(await namesIn(parts.disk, aside));
    let free = name;
    for (let n = 1; taken.has(free); n++) free = `${name}.${n}`;
    await parts.committer.retire(`${path}/${name}`);
    const kept = `${aside}/${free}`;
    await moveFile(parts.disk, `${directory}/${name}`, kept, filePermissions);
    return kept;
  }
}

async function recoverState(
  files: ConsumerFiles,
  onDamage: ConsumerStoreOptions['onDamage'],
): Promise<ConsumerState | undefined> {
  const { disk, committer } = files.parts;
  const unfinished = `${files.directory}/${storeNames.consumerState}${unfinishedSuffix}`;
  // To ask costs much less than an unlink that fails.
  await disk
    .stat(unfinished)
    .then((found) => found && disk.unlink(unfinished))
    .catch(() => {});
  const state = await readStateFile(files, onDamage);
  if (state === undefined) {
    // Applied to an empty state, the notes would pass over every message before theirs.
    committer.dropNotes(files.path);
    return undefined;
  }
  sortPending(state);
  for (const note of committer.takeNotes(files.path)) {
    for (const delta of decodeDeltas(note)) applyConsumerDelta(state, delta);
  }
  return state;
}

/** A missing or empty file is no damage, because nats-server creates it empty. */
async function readStateFile(
  files: ConsumerFiles,
  onDamage: ConsumerStoreOptions['onDamage'],
): Promise<ConsumerState | undefined> {
  const stored = await files.readState();
  if (stored === undefined || stored.length === 0) return undefined;
  try {
    const plain = files.open(stored);
    const state = decodeConsumerFile(plain);
    files.needsRewrite ||= !hasTrailer(plain);
    return state;
  } catch (error) {
    await reportDamage(files, error as Error, onDamage);
    return undefined;
  }
}

async function reportDamage(
  files: ConsumerFiles,
  error: Error,
  onDamage: ConsumerStoreOptions['onDamage'],
): Promise<void> {
  const quarantine = await files.quarantine(storeNames.consumerState);
  const file = `${files.path}/${storeNames.consumerState}`;
  onDamage?.({ file, what: error.message, lost: [], quarantine });
}

type Done = (error?: Error) => void;

interface SideFile {
  readonly name: string;
  readonly bytes: Buffer;
}

export class FileConsumerStore implements ConsumerStore, CommitParticipant {
  readonly recovered: ConsumerState | undefined;
  readonly hasLostState: boolean;
  /** Asked for what is to be written; nothing is written without it. */
  encode: (() => ConsumerStateView) | undefined;
  private readonly files: ConsumerFiles;
  private dirty = false;
  private timer: Timer | undefined;
  /** The next batch gets the whole state. */
  private wantsState = false;
  /** Goes into the next batch. */
  private definition: Buffer | undefined;
  /** Goes along with every state, until one is committed. */
  private sideFile: SideFile | undefined;
  private deltas: ConsumerDelta[] = [];
  private waiting: Done[] = [];
  /** What is in the batch under way. */
  private collected: Done[] = [];
  private collectedState = false;
  private collectedSideFile: SideFile | undefined;
  /** How far the state in the journal knows deliveries, by consumer and stream sequence. */
  private knownConsumer = -1;
  private knownStream = -1;
  /** What the timer was set for. A much shorter time replaces it. */
  private withinMs = 0;
  private hasNotes: boolean;
  private entryCount = 0;
  private closed = false;
  private removal: Promise<void> | undefined;

  constructor(files: ConsumerFiles, recovered: ConsumerState | undefined, definition?: Buffer) {
    this.files = files;
    this.recovered = recovered;
    this.hasLostState = recovered === undefined && definition === undefined;
    this.definition = definition;
    this.hasNotes = files.parts.committer.takeNotes(files.path).length > 0;
    if (recovered !== undefined) this.noteKnown(recovered);
    // What notes told goes into o.dat with the first write.
    if (this.hasNotes || files.needsRewrite) this.markDirty();
  }

  private noteKnown(state: ConsumerStateView): void {
    this.knownConsumer = state.deliveredConsumer;
    this.knownStream = state.deliveredStream;
    this.entryCount = state.pending.size + state.redelivered.size;
  }

  // ---- changes ----

  markDirty(withinMs = 0): void {
    this.dirty = true;
    if ((this.timer !== undefined && this.withinMs <= 2 * withinMs) || this.closed) return;
    this.timer?.clear();
    this.withinMs = withinMs;
    this.timer = this.files.parts.timers.after(Math.max(withinMs, this.flushMs()), () => {
      this.timer = undefined;
      if (this.dirty) this.wantState();
    });
  }

  private flushMs(): number {
    const longer = Math.floor(this.entryCount / entriesPerFlush);
    return Math.min(flushMsMax, consumerFlushMs * (1 + longer));
  }

  private wantState(): void {
    if (this.closed) return;
    this.wantsState = true;
    this.enlist();
  }

  private enlist(): void {
    this.files.parts.committer.enlist(this);
  }

  commit(delta: ConsumerDelta, done: Done): void {
    if (this.closed) {
      done(new Error('the consumer is closed'));
      return;
    }
    this.note(delta);
    if (this.waiting.push(done) === 1) this.enlist();
  }

  note(delta: ConsumerDelta): void {
    if (this.closed) return;
    if (this.deltas.push(delta) === 1) this.markDirty();
    if (!this.isKnown(delta)) this.wantsState = true;
  }

  /** Whether the state in the journal, with the notes after it, can take the change. */
  private isKnown(delta: ConsumerDelta): boolean {
    if (delta.kind === 'reset' || this.knownConsumer < 0) return false;
    if (delta.kind === 'delivered') {
      if (delta.consumerSequence !== this.knownConsumer + 1) return false;
      this.knownConsumer = delta.consumerSequence;
      this.knownStream = Math.max(this.knownStream, delta.streamSequence);
      return true;
    }
    // It also confirms the last delivery of its message, which may be any of them.
    if (delta.kind === 'progress') return delta.consumerSequence === this.knownConsumer;
    // All up to there is done with: which messages were delivered does not matter.
    return delta.kind === 'ackAll' || delta.streamSequence <= this.knownStream;
  }

  writeMeta(json: Buffer): Promise<void> {
    this.definition = json;
    return this.withNextBatch();
  }

  private withNextBatch(done?: Done): Promise<void> {
    return new Promise((resolve, reject) => {
      this.waiting.push((error) => {
        done?.(error);
        if (error === undefined) resolve();
        else reject(error);
      });
      this.enlist();
    });
  }

  flush(done?: Done): Promise<void> {
    this.dirty = true;
    this.wantsState = true;
    return this.withNextBatch(done);
  }

  flushWith(name: string, bytes: Buffer): Promise<void> {
    this.sideFile = { name, bytes };
    return this.flush();
  }

  // ---- batches ----

  collect(batch: CommitBatch): void {
    const isIdle = this.collected.length === 0 && !this.collectedState;
    invariant(isIdle, 'the changes of one batch are committed or void before the next takes any');
    this.collected = this.waiting;
    this.waiting = [];
    const { deltas } = this;
    this.deltas = [];
    if (this.definition !== undefined) this.collectMeta(batch, this.definition);
    const state = this.wantsState ? this.encode?.() : undefined;
    if (state !== undefined) this.collectState(batch, state);
    else if (deltas.length > 0) {
      batch.note(this.files.path, encodeDeltas(deltas));
      this.hasNotes = true;
    }
  }

  private collectMeta(batch: CommitBatch, json: Buffer): void {
    const { files } = this;
    const { parts, key, path } = files;
    const name = metaHashNames.consumer(parts.name, files.consumer);
    const sealing = key === undefined ? undefined : { key, random: parts.random };
    const { meta, sum } = encodeMeta(name, json, sealing);
    batch.replace(`${path}/${storeNames.meta}`, meta);
    batch.replace(`${path}/${storeNames.sum}`, sum);
    this.definition = undefined;
  }

  private collectState(batch: CommitBatch, state: ConsumerStateView): void {
    const { files, sideFile } = this;
    const plain = encodeConsumerState(state, files.parts.clock.nowMs());
    batch.replace(`${files.path}/${storeNames.consumerState}`, files.seal(withTrailer(plain)));
    if (this.hasNotes) batch.voidNotes(files.path);
    if (sideFile !== undefined) batch.replace(`${files.path}/${sideFile.name}`, sideFile.bytes);
    this.collectedSideFile = sideFile;
    this.collectedState = true;
    this.wantsState = false;
    this.dirty = false;
    this.noteKnown(state);
  }

  onCommitted(): void {
    const done = this.collected;
    this.collected = [];
    if (this.collectedState) this.hasNotes = false;
    if (this.collectedState && this.sideFile === this.collectedSideFile) this.sideFile = undefined;
    this.collectedState = false;
    this.collectedSideFile = undefined;
    for (const one of done) one();
  }

  /** The owner's state has what was not written: it is written whole, with what waits or after a while. */
  onFailed(error: Error): void {
    const done = this.collected;
    this.collected = [];
    this.collectedState = false;
    this.knownConsumer = -1;
    this.knownStream = -1;
    // A later note of a delivery would pass over the messages whose notes have just failed.
    if (this.waiting.length + this.deltas.length > 0) this.wantsState = true;
    this.markDirty();
    for (const one of done) one(error);
  }

  // ---- ends ----

  async close(): Promise<void> {
    if (this.closed) return;
    const writes = this.dirty || this.waiting.length > 0 || this.knownConsumer < 0;
    try {
      if (writes) await this.flush();
    } finally {
      this.end();
    }
  }

  private end(): void {
    this.closed = true;
    this.timer?.clear();
    this.timer = undefined;
  }

  destroy(): Promise<void> {
    this.discard();
    return this.removal ?? this.files.destroy();
  }

  async tryDestroy(): Promise<void> {
    this.removal ??= this.files.destroy(() => this.discard());
    await this.removal.catch((error: unknown) => {
      if (this.closed) return;
      this.removal = undefined;
      throw error;
    });
  }

  private discard(): void {
    this.end();
    this.encode = undefined;
    this.deltas = [];
    this.definition = undefined;
    const waiting = this.waiting;
    this.waiting = [];
    for (const done of waiting) done(new Error('the consumer was removed'));
  }
}
