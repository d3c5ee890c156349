/**
 * What each Raft member on this server has promised, kept outside the folder of its group. A log that was cut between two
 * entries, a missing file or an older copy cannot be told from a member that had promised less, except by this file. It is
 * a lower bound: it follows the groups within a second or so, and is exact after a clean shutdown.
 *
 *     JSON { "<group>": [term, vote, committed index] } · checksum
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

type Promised = readonly [term: number, vote: PeerId, commit: number];

export interface Promiser {
  readonly term: number;
  readonly votedFor: PeerId;
  readonly commitIndex: number;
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
  private isClosed = false;

  constructor(parts: LedgerParts) {
    this.parts = parts;
  }

  /** What the files of a group have, with what they should have. Rejects with the error of the disk. */
  async verify(group: string, found: FoundGroup): Promise<FoundGroup> {
    await (this.loaded ??= this.load().catch((error: unknown) => {
      this.loaded = undefined;
      throw error;
    }));
    const [term, vote, commit] = this.promised.get(group) ?? [0, '', 0];
    const lastIndex = (found.snapshot?.index ?? 0) + found.log.length;
    const lacksVote =
      term > found.term || (term === found.term && ![found.vote, ''].includes(vote));
    if (!lacksVote && commit <= lastIndex) return found;
    const hasForgotten = !found.isInDoubt;
    return { ...found, ...(lacksVote && { term, vote }), isInDoubt: true, hasForgotten };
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
  note(group: string, { term, votedFor, commitIndex, isInDoubt }: Promiser): void {
    // Until it has caught up, the next start is to find the same gap.
    const owed = isInDoubt ? (this.promised.get(group)?.[2] ?? 0) : 0;
    this.promised.set(group, [term, votedFor, Math.max(commitIndex, owed)]);
    this.writeSoon();
  }

  /** The group has no member on this server any more. */
  forget(group: string): void {
    if (this.promised.delete(group)) this.writeSoon();
  }

  private writeSoon(): void {
    if (this.isClosed) return;
    const waitMs = delayMs.least + this.promised.size * delayMs.perGroup;
    this.timer ??= this.parts.timers.after(waitMs, () => this.write());
  }

  private write(): void {
    const { writes, accountName } = this.parts;
    this.timer = undefined;
    // A disk that refuses would otherwise collect a copy each second.
    if (writes.isOverrun) {
      this.writeSoon();
      return;
    }
    const path = `${accountName}/${ledgerFileName}`;
    const json = Buffer.from(JSON.stringify(Object.fromEntries(this.promised)));
    const bytes = Buffer.concat(withHash(key, [json]));
    writes.add((batch) => {
      writes.committer.file(path).writeLazily?.();
      batch.replace(path, bytes);
    });
  }

  /** Stages what is not written yet. */
  close(): void {
    const { timer } = this;
    this.isClosed = true;
    timer?.clear();
    if (timer !== undefined) this.write();
  }
}
