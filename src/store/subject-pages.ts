/**
 * The subjects that match a filter with their numbers of messages, in the order of their bytes, a page at a time. A
 * page is made in pieces. A subject that exists all the time is in it once, whatever is added and removed meanwhile.
 *
 * The next page continues after the last subject of the previous one, so nothing is missing or repeated, and earlier
 * subjects cost nothing. For this, some positions are remembered for a minute.
 */
import type { FilterSet } from './filter-set.ts';
import type { SubjectIndex } from './format/subject-index.ts';
import type { SubjectQuestions } from './subject-questions.ts';

export interface SubjectPage {
  readonly offset: number;
  readonly limit: number;
  /** Gets the subject as bytes; they are valid during the call. */
  visit(buffer: Buffer, start: number, end: number, msgs: number): void;
}

/** Behind this subject page `offset` of a filter begins. */
interface Mark {
  readonly filter: string;
  readonly offset: number;
  readonly behind: Buffer;
  readonly madeMs: number;
  /** How many subjects match, as long as the index has this version. */
  readonly total: number;
  readonly version: number;
}

const marksMax = 16;
const markMs = 60_000;

export class SubjectPages {
  private readonly index: SubjectIndex;
  private readonly questions: SubjectQuestions;
  private readonly nowMs: () => number;
  private marks: Mark[] = [];

  constructor(index: SubjectIndex, questions: SubjectQuestions, nowMs: () => number) {
    this.index = index;
    this.questions = questions;
    this.nowMs = nowMs;
  }

  /** Resolves with how many subjects match in all. */
  async read(set: FilterSet, page: SubjectPage): Promise<number> {
    const { index, questions } = this;
    const [filter] = set.filters;
    const cursor = index.cursor(filter!);
    const mark = this.markAt(set.key, page.offset);
    if (mark !== undefined) cursor.moveBehind(mark.behind);
    const end = page.offset + page.limit;
    const pieceMax = questions.orderedShare;
    let at = mark?.offset ?? 0;
    let behind: Buffer | undefined;
    for (let looked = 1, entry = cursor.next(); entry >= 0; entry = cursor.next(), looked++) {
      if (cursor.isMatch) {
        // There are more than fit.
        if (at === end) return this.leaveMark(set, end, behind!, mark);
        if (at >= page.offset) this.tell(entry, page);
        if (++at === end) behind = cursor.place();
      }
      if (looked % pieceMax === 0) await questions.turns.next();
    }
    this.marks = this.marks.filter(({ filter, offset }) => filter !== set.key || offset < at);
    return at;
  }

  private tell(entry: number, page: SubjectPage): void {
    const { buffer, start, length } = this.index.key(entry);
    page.visit(buffer, start, start + length, this.index.total(entry));
  }

  private markAt(filter: string, offset: number): Mark | undefined {
    const oldest = this.nowMs() - markMs;
    this.marks = this.marks.filter((mark) => mark.madeMs > oldest);
    return this.marks.find((mark) => mark.filter === filter && mark.offset === offset);
  }

  private async leaveMark(
    set: FilterSet,
    offset: number,
    behind: Buffer,
    before: Mark | undefined,
  ): Promise<number> {
    const { key: filter } = set;
    const known = before?.version === this.index.tree.version ? before.total : undefined;
    const total = Math.max(offset + 1, known ?? (await this.count(set)));
    const { version } = this.index.tree;
    const marks = this.marks.filter((mark) => mark.filter !== filter || mark.offset !== offset);
    marks.push({ filter, offset, behind, madeMs: this.nowMs(), total, version });
    this.marks = marks.slice(-marksMax);
    return total;
  }

  private async count(set: FilterSet): Promise<number> {
    let count = this.index.size;
    if (this.index.allMatch(set.filters)) return count;
    await this.questions.sum(
      set,
      () => 1,
      (total) => {
        count = total;
      },
    );
    return count;
  }
}
