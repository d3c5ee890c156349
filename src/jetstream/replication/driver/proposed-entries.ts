/**
 * Hot: what a leader has proposed and not sent yet, written as it will lie in append entries. Budget: no allocation and
 * no object per entry. Guarded by the bench rows `js-r3`.
 *
 * The memory is borrowed from the outbound buffers, so a group that proposes nothing has none.
 */
import { type OutBuffer, returnBuffer, takeBuffer } from '../../../connection/out-buffer.ts';
import {
  countsAsNormal,
  EntryList,
  entryHeadBytes,
  entryTypes,
  writeEntryHead,
} from '../../../raft/entry-list.ts';

/** An append entry is full with so much. It then still fits into one outbound buffer. */
const fullWith = { entries: 4096, bytes: 128 << 10 } as const;
const nothing = Buffer.alloc(0);

/** The entries of one append entry. */
interface Draft {
  memory: OutBuffer;
  end: number;
  length: number;
  areNormal: boolean;
}

export class ProposedEntries {
  /** Of all. */
  bytes = 0;
  /** What `add` has given a position in. */
  buffer: Buffer = nothing;
  private readonly drafts: Draft[] = [];

  /** Returns where in `buffer` the caller writes the data of the new entry, at once. */
  add(dataBytes: number, type: number = entryTypes.normal): number {
    const size = entryHeadBytes + dataBytes;
    const draft = this.draftWithCapacity(size);
    const at = draft.end;
    draft.end += size;
    draft.length++;
    draft.areNormal &&= countsAsNormal(type);
    this.bytes += size;
    this.buffer = draft.memory.buffer;
    return writeEntryHead(this.buffer, at, type, dataBytes);
  }

  private draftWithCapacity(size: number): Draft {
    const { drafts } = this;
    const last = drafts.at(-1);
    if (
      last === undefined ||
      last.length === fullWith.entries ||
      last.end + size > fullWith.bytes
    ) {
      const memory = takeBuffer(size, last !== undefined);
      return drafts[drafts.push({ memory, end: 0, length: 0, areNormal: true }) - 1]!;
    }
    const { memory, end } = last;
    if (end + size > memory.capacity) {
      last.memory = takeBuffer(end + size, true);
      memory.buffer.copy(last.memory.buffer, 0, 0, end);
      returnBuffer(memory);
    }
    return last;
  }

  /** Hands over the entries of one append entry after the other, each valid for that call, until none is left. */
  drain(take: (entries: EntryList) => void): void {
    for (let draft = this.drafts.shift(); draft !== undefined; draft = this.drafts.shift()) {
      const { memory, end, length, areNormal } = draft;
      this.bytes -= end;
      take(new EntryList(memory.buffer, 0, end, length, areNormal));
      returnBuffer(memory);
    }
    this.buffer = nothing;
  }

  clear(): void {
    this.drain(() => {});
  }
}
