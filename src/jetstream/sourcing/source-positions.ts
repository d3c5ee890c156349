/**
 * Up to where each source was read. A position is a note in the journal, in the same group as its message, because the
 * message may be consumed and removed before a crash and must not be copied again. Now and then, and at a clean stop,
 * sources.db replaces the notes; nats-server reads that file, too. Positions of messages that were stored later,
 * perhaps by nats-server, are read from the messages' headers at a start.
 *
 * `noted` has positions whose messages are staged, `collected` those of the group that is being written.
 */

import { headerValue } from '../../deliver/message-header.ts';
import { turnsOfAccount } from '../../platform/work-turns.ts';
import type { CommitBatch, CommitParticipant, Committer } from '../../store/committer.ts';
import { reportRebuilt } from '../../store/file/quarantine.ts';
import { withTrailer } from '../../store/format/checksum-trailer.ts';
import { decodeSourcesDb, encodeSourcesDb, type SourcesDb } from '../../store/format/sources-db.ts';
import { StoredMsg } from '../../store/stored-msg.ts';
import { everything, headsOf } from '../../store/stream-store.ts';
import type { StreamContext } from '../stream/stream-context.ts';
import { parseSourceHeader, sourceHeaderName } from './source-header.ts';

type StreamView = Pick<
  StreamContext,
  'account' | 'host' | 'name' | 'config' | 'store' | 'committer' | 'replica' | 'closed'
>;

export interface Position {
  readonly sequence: number;
  readonly identity: string;
}

type Positions = Map<string, Position>;

/**
 * So many notes, or messages behind sources.db, and it is written again: bounds memory, and the reading at a start. Tests
 * lower them.
 */
export const positionLimits = { notes: 100, behind: 100_000 };
/** Messages that are read at a stretch. */
const stretch = 4096;

export class SourcePositions implements CommitParticipant {
  private readonly stream: StreamView;
  /** A replicated stream fills it from its snapshot and its log, and needs no notes. */
  readonly durable: Positions = new Map();
  private noted: Positions = new Map();
  private collected: Positions = new Map();
  /** The last message that `noted` knows of. */
  private notedThrough = 0;
  private notes = 0;
  /** The next group gets sources.db, in place of all notes. */
  private writesFile = false;
  /** What the group under way has of it. */
  private carried: 'nothing' | 'note' | 'file' = 'nothing';
  /** The stream's last sequence when sources.db was written. */
  private stamp = 0;
  /** A mirror has no use for them, unless it is promoted and gets sources. */
  private hasReadHeaders = false;
  /** Nothing is written before all that is stored was looked at, nor after the end. */
  private state: 'unknown' | 'known' | 'closed' = 'unknown';

  constructor(stream: StreamView) {
    this.stream = stream;
  }

  private get committer(): Committer {
    return this.stream.committer;
  }

  /** Of the file, relative to the store directory, and the key of the notes. */
  private get path(): string {
    const { account, name } = this.stream;
    return `${account.storeParts(name).path}/sources.db`;
  }

  /** Only `recover` and `close` take notes out of the journal, also those of sources that were removed before a crash. */
  get hasNotes(): boolean {
    return this.committer.takeNotes(this.path).length > 0;
  }

  /** What is durable. */
  get(source: string): Position | undefined {
    return this.durable.get(source);
  }

  /** A message of the source was staged as `sequence`; 0: it is not needed. */
  note(source: string, position: Position, sequence: number): void {
    if (this.stream.replica !== undefined) return;
    this.noted.set(source, position);
    if (sequence > 0) this.notedThrough = sequence;
    this.committer.enlist(this);
  }

  /** What is staged is lost. */
  rollBack(): void {
    this.noted.clear();
    this.notedThrough = 0;
  }

  // ---- groups ----

  collect(batch: CommitBatch): void {
    this.collected = this.noted;
    this.noted = new Map();
    if (this.stream.config.storage !== 'file' || this.state !== 'known') return;
    if (this.writesFile) {
      const all = new Map([...this.durable, ...this.collected]);
      const through = Math.max(this.lastSequence, this.notedThrough);
      batch.replace(this.path, withTrailer(encode(all, this.hasReadHeaders ? through + 1 : 1)));
      batch.voidNotes(this.path);
      this.writesFile = false;
      this.carried = 'file';
    } else if (this.collected.size > 0) {
      batch.note(this.path, encode(this.collected, 0));
      this.notes++;
      this.carried = 'note';
    }
  }

  onCommitted(): void {
    for (const [source, position] of this.collected) this.durable.set(source, position);
    this.collected.clear();
    if (this.carried === 'file') {
      this.notes = 0;
      this.stamp = this.lastSequence;
    }
    this.carried = 'nothing';
    this.keepShort();
  }

  /** Whatever was stored meanwhile, a start has little to read. */
  keepShort(): void {
    if (this.writesFile || this.carried !== 'nothing') return;
    const { notes, behind } = positionLimits;
    if (this.notes >= notes || this.lastSequence - this.stamp >= behind) this.writeFile();
  }

  onFailed(): void {
    this.collected.clear();
    if (this.carried === 'file') this.writeFile();
    this.carried = 'nothing';
  }

  private get lastSequence(): number {
    return this.stream.store.state().lastSequence;
  }

  /** With the next group. */
  writeFile(): void {
    if (this.stream.config.storage !== 'file' || this.state !== 'known') return;
    this.writesFile = true;
    this.committer.enlist(this);
  }

  // ---- life ----

  async recover(): Promise<void> {
    const { store, config } = this.stream;
    let from = store.state().firstSequence;
    const isFile = config.storage === 'file';
    const saved = isFile ? await this.readFile() : undefined;
    if (saved !== undefined && saved.stamp <= this.lastSequence + 1) {
      this.use(saved.entries);
      from = Math.max(from, saved.stamp);
      this.stamp = saved.stamp - 1;
    }
    if (config.mirror === undefined) await this.readHeaders(from);
    this.hasReadHeaders = config.mirror === undefined;
    const notes = isFile ? this.committer.takeNotes(this.path) : [];
    for (const note of notes) this.use(decodeSourcesDb(note)?.entries ?? []);
    this.notes = notes.length;
    if (!this.stream.closed) this.state = 'known';
  }

  private use(entries: readonly (Position & { readonly name: string })[]): void {
    for (const { name, sequence, identity } of entries) {
      this.durable.set(name, { sequence, identity });
    }
  }

  /** Includes what the committer has not written yet. Resolves with undefined if the file is missing or damaged. */
  private async readFile(): Promise<SourcesDb | undefined> {
    const { account, name } = this.stream;
    const file = await account.readSideFile(name, 'sources.db');
    if (file === undefined) return undefined;
    const saved = decodeSourcesDb(file);
    if (saved === undefined) await reportRebuilt(account.storeParts(name), 'sources.db', file);
    return saved;
  }

  private async readHeaders(from: number): Promise<void> {
    const { store, account } = this.stream;
    const msg = new StoredMsg();
    let left = stretch;
    for (let sequence = from; !this.stream.closed; sequence = msg.sequence + 1) {
      if (--left === 0) {
        left = stretch;
        await turnsOfAccount(account).next();
      }
      let result = headsOf(store).readNext(sequence, everything, msg);
      while (result === 'cold') {
        await headsOf(store).warmNext(sequence, everything);
        result = headsOf(store).readNext(sequence, everything, msg);
      }
      if (result !== 'ok') return;
      const header = msg.header();
      const origin = header && headerValue(header, sourceHeaderName);
      const position = origin === undefined ? undefined : parseSourceHeader(origin);
      if (position === undefined) continue;
      const { source, sequence: at, identity } = position;
      if (source !== '') this.durable.set(source, { sequence: at, identity });
    }
  }

  /** The last time: writes sources.db, in place of all notes. */
  async close(deleted: boolean): Promise<void> {
    const { committer, stream } = this;
    try {
      if (deleted || this.state !== 'known' || stream.config.storage !== 'file') return;
      await committer.settled();
      this.writeFile();
      await committer.settled();
    } catch (error) {
      // The notes, or the messages' headers, have it still.
      const { message } = error as Error;
      stream.host.logger.warn(`JetStream could not write sources.db: ${message}`);
    } finally {
      this.state = 'closed';
    }
  }
}

function encode(positions: Positions, stamp: number): Buffer {
  const entries = [...positions].map(([name, position]) => ({ name, ...position }));
  return encodeSourcesDb({ stamp, entries });
}
