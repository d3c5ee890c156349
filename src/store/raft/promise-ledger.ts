/**
 * What each Raft member on this server has promised, kept outside the folder of its group. A log that was cut between two
 * entries, a missing file or an older copy cannot be told from a member that had promised less, except by this file. It is
 * a lower bound: it follows the groups within a second or so, and is exact after a clean shutdown.
 *
 * It has the end of the log, not the commit index, because a leader commits an entry before its followers hear of that. When a
 * log is cut, the file changes in the same commit batch. Version 0.6.0 writes its commit index there, which is a lower bound too.
 *
 * It also names the small files of a group whose loss would make the member trust itself too much: its marks and its sources,
 * while it has any. These files are never removed, so a name that stays here too long does no harm. Older versions ignore the names.
 *
 *     JSON { "<group>": [term, vote, last index, "<file>", …] } · checksum
 */
import { parseObject } from '../../base/foreign-json.ts';
import { HighwayKey, hashedContent, withHash } from '../../codec/highway-hash.ts';
import type { Timer, Timers } from '../../platform/clock.ts';
import type { Disk } from '../../platform/disk.ts';
import { readIfThere } from '../../platform/files/read-if-there.ts';
import type { PeerId } from '../../raft/words.ts';
import { storeNames } from '../format/meta-files.ts';
import type { FoundGroup } from './group-files.ts';
import type { StagedWrites } from './staged-writes.ts';

export const ledgerFileName = 'promises.tnatsd';
const key = HighwayKey.from('tnatsd promises 1');
/** With many groups the file is larger, and is written less often. */
const delayMs = { least: 1000, perGroup: 1 } as const;

type Promised = readonly [term: number, vote: PeerId, index: number, ...files: string[]];

/** Enough for a term, a vote and an index. */
const rowBytesMax = 128;
/** To search for more groups takes longer than to encode all. */
const loweredMax = 64;

const nothingPromised: Promised = [0, '', 0];

function encodeAll(promised: ReadonlyMap<string, Promised>): Buffer {
  const rows = Array.from(
    promised,
    ([group, row]) => `${JSON.stringify(group)}:${JSON.stringify(row)}`,
  );
  return Buffer.from(`{${rows.join(',')}}`);
}

/** Changes the JSON in place, and fills the rest of the old number with spaces. */
function lowerIndex(json: Buffer, group: string, index: number): void {
  const head = Buffer.from(`${JSON.stringify(group)}:[`);
  const headAt = json.indexOf(head);
  if (headAt < 0) return;
  const at = headAt + head.length;
  const row = json.toString('latin1', at, at + rowBytesMax);
  const [, termAndVote = '', old = ''] = /^(\d+,"(?:[^"\\]|\\.)*",)(\d+)/.exec(row) ?? [];
  if (index < Number(old)) json.write(String(index).padEnd(old.length), at + termAndVote.length);
}

export interface Promiser {
  readonly term: number;
  readonly votedFor: PeerId;
  readonly lastIndex: number;
  readonly isInDoubt: boolean;
}

export interface LedgerParts {
  readonly disk: Disk;
  readonly timers: Timers;
  readonly writes: StagedWrites;
  /** Absolute. */
  readonly storeDir: string;
  /** Of the system account. */
  readonly accountName: string;
}

export class PromiseLedger {
  private readonly parts: LedgerParts;
  private readonly promised = new Map<string, Promised>();
  private loaded: Promise<void> | undefined;
  private timer: Timer | undefined;
  /** The JSON that was written last, and the groups whose logs were cut since. Undefined: the next write encodes all groups. */
  private written: Buffer | undefined;
  private readonly cutGroups = new Set<string>();
  /** A write waits for the next commit batch. */
  private isStaged = false;
  private isClosed = false;

  constructor(parts: LedgerParts) {
    this.parts = parts;
  }

  /** What the files of a group have, with what they should have. Rejects with the error of the disk. */
  async verify(group: string, found: FoundGroup): Promise<FoundGroup> {
    const [term, vote, index] = await this.promisedBy(group);
    const lastIndex = (found.snapshot?.index ?? 0) + found.log.length;
    const lacksVote =
      term > found.term || (term === found.term && ![found.vote, ''].includes(vote));
    if (!lacksVote && index <= lastIndex) return found;
    const hasForgotten = !found.isInDoubt;
    return { ...found, ...(lacksVote && { term, vote }), isInDoubt: true, hasForgotten };
  }

  /** Whether this file of the group must exist. Rejects with the error of the disk. */
  async requires(group: string, file: string): Promise<boolean> {
    return (await this.promisedBy(group)).includes(file);
  }

  private async promisedBy(group: string): Promise<Promised> {
    await (this.loaded ??= this.load().catch((error: unknown) => {
      this.loaded = undefined;
      throw error;
    }));
    return this.promised.get(group) ?? nothingPromised;
  }

  private async load(): Promise<void> {
    const { disk, storeDir, accountName } = this.parts;
    const file = await readIfThere(disk, `${storeDir}/${accountName}/${ledgerFileName}`);
    const content = file && hashedContent(key, file);
    const folder = `${storeDir}/${accountName}/${storeNames.groups}`;
    if (content === undefined || (await disk.stat(folder)) === undefined) return;
    const promised = parseObject(content.toString()) ?? {};
    for (const group of await disk.readdir(folder)) {
      if (Array.isArray(promised[group])) this.promised.set(group, promised[group] as never);
    }
  }

  /** To be called after the member's own writes are staged. */
  note(group: string, { term, votedFor, lastIndex, isInDoubt }: Promiser): void {
    const known = this.promised.get(group) ?? nothingPromised;
    // Until it has caught up, the next start is to find the same gap.
    const index = isInDoubt ? Math.max(lastIndex, known[2]) : lastIndex;
    if (term === known[0] && votedFor === known[1] && index === known[2]) return;
    const [, , , ...files] = known;
    this.promised.set(group, [term, votedFor, index, ...files]);
    this.writeSoon();
    if (index >= known[2]) return;
    this.cutGroups.add(group);
    this.stage();
  }

  /** To be called after the file's write is staged. */
  require(group: string, file: string, isRequired: boolean): void {
    const [term, vote, index, ...files] = this.promised.get(group) ?? nothingPromised;
    if (files.includes(file) === isRequired) return;
    const required = isRequired ? [...files, file] : files.filter((one) => one !== file);
    this.promised.set(group, [term, vote, index, ...required]);
    this.writeSoon();
  }

  /** The group has no member on this server any more. */
  forget(group: string): void {
    if (this.promised.delete(group)) this.writeSoon();
  }

  private writeSoon(): void {
    if (this.isClosed) return;
    const waitMs = delayMs.least + this.promised.size * delayMs.perGroup;
    this.timer ??= this.parts.timers.after(waitMs, () => {
      this.timer = undefined;
      // A disk that refuses would otherwise collect a write each second.
      if (this.parts.writes.isOverrun) this.writeSoon();
      else this.write();
    });
  }

  write(): void {
    this.written = undefined;
    this.stage();
  }

  /** The content is taken when the batch is collected, so it describes what that batch and the earlier ones have. */
  private stage(): void {
    const { writes, accountName } = this.parts;
    const path = `${accountName}/${ledgerFileName}`;
    if (this.isStaged) return;
    this.isStaged = true;
    writes.add((batch) => {
      this.isStaged = false;
      const json = this.encode();
      writes.committer.file(path).writeLazily?.();
      batch.replace(path, Buffer.concat(withHash(key, [json])));
    });
  }

  /** After a crash, hundreds of batches may cut a log. To encode all groups for each of them would stall a server that has many. */
  private encode(): Buffer {
    const { promised, cutGroups, written } = this;
    if (written === undefined || cutGroups.size > loweredMax) this.written = encodeAll(promised);
    else for (const group of cutGroups) lowerIndex(written, group, promised.get(group)?.[2] ?? 0);
    cutGroups.clear();
    return this.written!;
  }

  /** Stages what is not written yet. */
  close(): void {
    const { timer } = this;
    this.isClosed = true;
    timer?.clear();
    if (timer !== undefined) this.write();
  }
}
