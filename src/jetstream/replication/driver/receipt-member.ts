/**
 * Hot: gives one member's receipts (raft/receipts.ts). A receipt stands for the whole log, so each earlier entry must be durable or
 * in the receipt log too. After any change other than an append, the member confirms as usual until that change is durable.
 */
import type { Outgoing, ReceiptRequest } from '../../../raft/effects.ts';
import type { RaftCore } from '../../../raft/raft-core.ts';
import type { ReceiptLog } from '../../../store/raft/receipt-log.ts';
import type { StagedWrites } from '../../../store/raft/staged-writes.ts';

/** With more entries than this that wait for a sync without a receipt, the next receipt waits for that sync too. */
const unloggedMax = 16;

export interface ReceiptMemberParts {
  readonly name: string;
  readonly log: ReceiptLog;
  readonly core: RaftCore;
  readonly writes: StagedWrites;
  seal(entry: Buffer): Buffer;
  act(run: (core: RaftCore, nowMs: number) => void): void;
  send(outgoing: Outgoing): void;
  /** Returns a function that syncs, and then sends these as confirmations of the log as it is now. */
  prepareSync(outgoing: readonly Outgoing[]): () => void;
}

export class ReceiptMember {
  private readonly parts: ReceiptMemberParts;
  /** Entries that are not durable and not in the receipt log, each with the count of staged writes that includes it. */
  private readonly unlogged: { readonly bytes: Buffer; readonly count: number }[] = [];
  /** Counts of staged writes: the last that the receipt log cannot replace, and the last entry for which no sync was asked. */
  private blockedUntil = 0;
  private unsyncedUntil = 0;
  /** How often it was blocked. An entry may have been cut off since then. */
  private blocks = 0;

  constructor(parts: ReceiptMemberParts) {
    this.parts = parts;
  }

  /** It has entries that are not durable, although no sync was asked for. */
  get hasUnsynced(): boolean {
    return this.parts.writes.storedCount < this.unsyncedUntil;
  }

  /** No receipt is given before all that is staged now is durable. */
  block(): void {
    this.blockedUntil = this.parts.writes.addedCount;
    this.blocks++;
    this.unlogged.length = 0;
  }

  /** Call it for each entry, after it is staged. */
  onAppend(bytes: Buffer): void {
    this.forgetStored();
    if (this.unlogged.length >= unloggedMax) this.block();
    else this.unlogged.push({ bytes, count: this.parts.writes.addedCount });
  }

  /** The memory of a durable entry may be used again at any time. */
  forgetStored(): void {
    const { unlogged, parts } = this;
    while (unlogged.length > 0 && unlogged[0]!.count <= parts.writes.storedCount) unlogged.shift();
  }

  /** Gives a receipt for the log as it is now. If that is not possible, it syncs and confirms instead. */
  confirm(outgoing: readonly Outgoing[], request: ReceiptRequest): void {
    const { parts, blocks } = this;
    const { log, writes, core } = parts;
    const { lastIndex, role } = core;
    const syncs = request === 'a receipt and a sync';
    const sync = parts.prepareSync(outgoing);
    for (const { bytes } of this.unlogged.splice(0)) log.add(parts.name, parts.seal(bytes));
    log.files.whenWritten(() => {
      const isBlocked = writes.storedCount < this.blockedUntil || this.blocks !== blocks;
      if (!isBlocked && log.files.hasEverything) this.give(outgoing, role, lastIndex);
      else if (!syncs) sync();
    });
    if (syncs) sync();
    else this.unsyncedUntil = writes.addedCount;
  }

  private give(outgoing: readonly Outgoing[], role: RaftCore['role'], index: number): void {
    const { parts } = this;
    if (role === 'leader') parts.act((core) => core.onReceived(index));
    for (const { to, message, inbox } of outgoing) {
      if (message.kind === 'appendEntryResponse')
        parts.send({ to, message: { ...message, isReceipt: true }, inbox });
    }
  }
}
