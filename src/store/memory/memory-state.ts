/**
 * Hot: what is applied in a memory store. The log holds staged messages as well, above `lastSequence`; here they
 * become visible (`show`), and messages go (`removeFound`). Budget: no allocation but the subject for the listener.
 */
import { SubjectIndex } from '../format/subject-index.ts';
import { StoredMsg } from '../stored-msg.ts';
import { MessageLog } from './message-log.ts';

export class MemoryState {
  readonly log = new MessageLog();
  readonly index: SubjectIndex;
  msgs = 0;
  bytes = 0;
  first = 1;
  lastSequence = 0;
  lastTimeHi = 0;
  lastTimeLo = 0;
  /** Whether the message that `removeFound` removed was the only one of its subject. */
  removedOnly = false;
  private readonly scratch = new StoredMsg();

  constructor(seed: number) {
    this.index = new SubjectIndex(seed);
  }

  /** Moves the log's cursor; false when there is no such visible message. */
  find(sequence: number): boolean {
    return sequence <= this.lastSequence && this.log.find(sequence);
  }

  /** The lowest visible sequence from `from` on; -1: none. The cursor is on it. */
  next(from: number): number {
    if (from > this.lastSequence) return -1;
    const sequence = this.log.next(Math.max(from, this.first));
    return sequence > this.lastSequence ? -1 : sequence;
  }

  /** A message of the log becomes visible. The cursor is somewhere else afterwards. */
  show(sequence: number): void {
    const { log, index, scratch } = this;
    if (!log.find(sequence)) throw new Error(`message ${sequence} was staged and is not there`);
    const { size } = log;
    log.load(scratch);
    const row = index.edit(index.ensure(scratch.buffer, scratch.subjectStart, scratch.subjectEnd));
    if (row.total++ === 0) row.firstSequence = sequence;
    else this.link(row.lastSequence, sequence);
    row.lastSequence = sequence;
    index.save(row);
    if (this.msgs === 0) this.first = sequence;
    this.msgs++;
    this.bytes += size;
    this.lastSequence = sequence;
    this.lastTimeHi = scratch.timeHi;
    this.lastTimeLo = scratch.timeLo;
  }

  /** Links two consecutive messages of a subject. 0 marks an end of the list. */
  private link(before: number, after: number): void {
    const { log } = this;
    if (after !== 0 && log.find(after)) log.before = before;
    if (before !== 0 && log.find(before)) log.after = after;
  }

  /** Removes the message that the cursor is on. Returns its subject. */
  removeFound(erase: boolean): string {
    const { log, index, scratch } = this;
    const { sequence, before, after, size } = log;
    log.load(scratch);
    const subject = scratch.subject();
    const row = index.edit(index.find(scratch.buffer, scratch.subjectStart, scratch.subjectEnd));
    this.removedOnly = --row.total === 0;
    if (before === 0) row.firstSequence = after;
    if (after === 0) row.lastSequence = before;
    // A watcher of the index may have moved the cursor.
    if (log.sequence !== sequence) log.find(sequence);
    log.remove(erase);
    this.link(before, after);
    if (this.removedOnly) index.remove(row.entry);
    else index.save(row);
    this.msgs--;
    this.bytes -= size;
    if (sequence === this.first) this.moveFirst();
    return subject;
  }

  private moveFirst(): void {
    const next = this.msgs === 0 ? -1 : this.next(this.first + 1);
    this.first = next < 0 ? this.lastSequence + 1 : next;
  }

  /** Sequences up to `through` are skipped. */
  skip(through: number): void {
    if (through <= this.lastSequence) return;
    this.lastSequence = through;
    if (this.msgs === 0) this.first = through + 1;
  }

  /** Removes all visible messages and returns them. Staged messages stay. */
  takeMessages(): MessageLog {
    this.index.clear();
    this.msgs = 0;
    this.bytes = 0;
    this.first = this.lastSequence + 1;
    return this.log.takeThrough(this.lastSequence);
  }

  clear(): void {
    this.log.clear();
    this.index.clear();
    this.msgs = 0;
    this.bytes = 0;
    this.first = this.lastSequence + 1;
  }
}
