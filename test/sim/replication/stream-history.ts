/**
 * What clients did to one stream and were told, judged without a look into any server. A message that was acknowledged,
 * or that anybody has read, has its sequence for ever. One without an answer may be there or not, and may still come.
 */
import type { Findings } from './findings.ts';

export interface Held {
  readonly sequence: number;
  readonly subject: string;
  /** The payload up to its first blank. */
  readonly id: string;
}

export interface Attempt {
  readonly id: string;
  readonly subject: string;
  /** The highest sequence that was known when it was sent. */
  readonly after: number;
  /** Compare-and-set: the last sequence of its subject. */
  readonly expected: number | undefined;
  /** 0: unknown. */
  sequence: number;
  isRefused: boolean;
}

export type Selection = (message: Held) => boolean;

export const idOf = (payload: string): string => payload.split(' ', 1)[0]!;

export class StreamHistory {
  readonly name: string;
  /** By sequence. */
  readonly known = new Map<number, Attempt>();
  lastSequence = 0;
  private readonly findings: Findings;
  private readonly attempts = new Map<string, Attempt>();
  /** Attempts that were not refused, by subject and expectation. */
  private readonly rivals = new Map<string, number>();
  private readonly batches: (readonly Attempt[])[] = [];
  private readonly removals: { selects: Selection; goneThrough: number }[] = [];

  constructor(name: string, findings: Findings) {
    this.name = name;
    this.findings = findings;
  }

  /** To be sent now, and again only with its id as `Nats-Msg-Id`. */
  attempt(subject: string, expected?: number): Attempt {
    const id = `${this.name}-${this.attempts.size + 1}`;
    const attempt = {
      id,
      subject,
      expected,
      after: this.lastSequence,
      sequence: 0,
      isRefused: false,
    };
    this.attempts.set(id, attempt);
    if (expected !== undefined) this.countRivals(attempt, 1);
    return attempt;
  }

  /** Atomic, in a stream that removes nothing. */
  batch(subjects: readonly string[]): Attempt[] {
    const attempts = subjects.map((subject) => this.attempt(subject));
    this.batches.push(attempts);
    return attempts;
  }

  /** It was acknowledged, or read. */
  saw(id: string, sequence: number): void {
    const attempt = this.attempts.get(id);
    const other = this.known.get(sequence) ?? attempt;
    if (attempt === undefined) this.fail(`${sequence} is ${id}, which nobody sent`);
    else if (other !== attempt) this.fail(`${sequence} was ${other?.id}, and is ${id}`);
    else if (attempt.isRefused) this.fail(`${sequence} is ${id}, which was refused`);
    else if (attempt.sequence === 0) this.place(attempt, sequence);
    else if (attempt.sequence !== sequence)
      this.fail(`${id} was ${attempt.sequence}, and is ${sequence}`);
  }

  private place(attempt: Attempt, sequence: number): void {
    if (sequence <= attempt.after)
      this.fail(`${attempt.id} is ${sequence}, and was sent after ${attempt.after}`);
    attempt.sequence = sequence;
    this.known.set(sequence, attempt);
    this.lastSequence = Math.max(this.lastSequence, sequence);
  }

  /**
   * Its expectation was wrong, says a server that takes `found` for the last sequence. Expectations are read from the
   * stream, so it must have a rival. A deposed leader may know less, though: like nats-server it asks nobody to refuse.
   */
  refused(attempt: Attempt, found: number): void {
    attempt.isRefused = true;
    if (this.countRivals(attempt, -1) > 0 || found < attempt.expected!) return;
    this.findings.add(
      'compare-and-set',
      `${attempt.id} rightly expected ${attempt.expected}, and was refused`,
    );
  }

  private countRivals({ subject, expected }: Attempt, more: number): number {
    const key = `${subject} ${expected}`;
    const count = (this.rivals.get(key) ?? 0) + more;
    this.rivals.set(key, count);
    return count;
  }

  /** Somebody asks to remove these. Returns what to call when that is confirmed. */
  removal(selects: Selection): () => void {
    const { lastSequence } = this;
    const removal = { selects, goneThrough: 0 };
    this.removals.push(removal);
    return () => {
      removal.goneThrough = lastSequence;
    };
  }

  /** `held`: all that the stream has, at rest. `mayBeGone`: by its limits or its retention. */
  check(held: readonly Held[], mayBeGone: Selection = () => false): void {
    for (const message of held) {
      const { id, sequence } = message;
      this.saw(id, sequence);
      const isRemoved = this.removals.some(
        ({ selects, goneThrough }) => sequence <= goneThrough && selects(message),
      );
      if (isRemoved) this.fail(`${sequence} was removed, and is there`);
    }
    const there = new Set(held.map(({ sequence }) => sequence));
    for (const one of this.known.values()) {
      if (there.has(one.sequence) || mayBeGone(one)) continue;
      if (!this.removals.some(({ selects }) => selects(one)))
        this.fail(`${one.sequence} (${one.id}) is lost`);
    }
    this.checkBatches();
    this.checkExpectations();
  }

  private checkBatches(): void {
    for (const batch of this.batches) {
      const sequences = batch.map(({ sequence }) => sequence);
      const first = sequences[0]!;
      if (sequences.every((sequence, i) => sequence === (first === 0 ? 0 : first + i))) continue;
      this.fail(`the batch of ${batch[0]!.id} is torn: ${sequences.join()}`);
    }
  }

  private checkExpectations(): void {
    const lasts = new Map<string, number>();
    for (const [sequence, { id, subject, expected }] of [...this.known].sort(([a], [b]) => a - b)) {
      const last = lasts.get(subject) ?? 0;
      lasts.set(subject, sequence);
      if (expected === undefined || expected === last) continue;
      this.findings.add(
        'compare-and-set',
        `${id} expected ${expected}, and is ${sequence} after ${last}`,
      );
    }
  }

  private fail(text: string): void {
    this.findings.add('acks', `${this.name} ${text}`);
  }
}

/** Of a key-value bucket: all but the newest of a key. */
export function replacedIn(held: readonly Held[]): Selection {
  const lasts = new Map(held.map(({ subject, sequence }) => [subject, sequence]));
  return ({ subject, sequence }) => sequence < (lasts.get(subject) ?? 0);
}
