/**
 * Participants whose state after a crash is known, for tests. Each remembers what was reported committed and what
 * was under way; `recover` looks at the files after a replay, and says whether the batch that was under way
 * is there. Anything else is an error.
 */
import assert from 'node:assert/strict';
import type { SimRandom } from '../../platform/sim/sim-random.ts';
import type { CommitBatch, CommitParticipant, Committer } from '../committer.ts';
import type { CommitWorld } from './commit-world.ts';

/** 'none', 'all': of what was under way. 'nothing': nothing was. */
export type Outcome = 'none' | 'all' | 'nothing';

export interface Model extends CommitParticipant {
  /** Stages something, by lot. */
  act(random: SimRandom): void;
  /** Checks what is there after a replay, takes it for granted, and goes on with the new committer. */
  recover(committer: Committer): Promise<Outcome>;
}

/** A double fault can leave the last failed batch on the disk. */
export interface Leniency {
  failedMayReappear: boolean;
}

function difference(path: string, found: string, wanted: string): string {
  let at = 0;
  while (at < found.length && found[at] === wanted[at]) at++;
  const show = (text: string) =>
    `${text.length} bytes, …${JSON.stringify(text.slice(at, at + 40).replaceAll('\0', '0'))}`;
  return `${path} differs at ${at}: ${show(found)} instead of ${show(wanted)}`;
}

abstract class FileModel implements Model {
  protected readonly world: CommitWorld;
  protected committer: Committer;
  protected readonly leniency: Leniency;
  /** What was committed last, what is under way, what failed since. */
  protected committed = '';
  protected underWay: string | undefined;
  protected failed: string[] = [];
  protected number = 0;

  constructor(world: CommitWorld, committer: Committer, leniency: Leniency) {
    this.world = world;
    this.committer = committer;
    this.leniency = leniency;
  }

  abstract get path(): string;
  abstract act(random: SimRandom): void;
  abstract collect(batch: CommitBatch): void;

  onCommitted(): void {
    if (this.underWay !== undefined) {
      this.committed = this.underWay;
      this.failed = [];
    }
    this.underWay = undefined;
  }

  onFailed(): void {
    if (this.underWay !== undefined) this.failed.push(this.underWay);
    this.underWay = undefined;
    this.drop();
  }

  /** What is staged depended on what failed. */
  protected abstract drop(): void;

  recover(committer: Committer): Promise<Outcome> {
    this.committer = committer;
    this.drop();
    const found = this.world.content(this.path);
    const { underWay } = this;
    this.underWay = undefined;
    if (underWay !== undefined && found === underWay && found !== this.committed) {
      this.committed = found;
      return Promise.resolve('all');
    }
    if (this.leniency.failedMayReappear && this.failed.includes(found)) this.committed = found;
    this.failed = [];
    assert.ok(found === this.committed, difference(this.path, found, this.committed));
    return Promise.resolve(underWay === undefined ? 'nothing' : 'none');
  }
}

/** Most are small; the largest go to the journal from where they lie. */
const recordSizes = [...new Array<number>(8).fill(40), 3000, 9000];

/** Appends to a file; after a failure to another one. */
export class Appender extends FileModel {
  private staged = '';
  private records = 0;
  private readonly earlier: { readonly path: string; readonly content: string }[] = [];

  get path(): string {
    return `a/${this.number}.blk`;
  }

  act(random: SimRandom): void {
    if (this.committer.file(this.path).sealed && this.underWay === undefined) this.next();
    for (let i = random.below(4); i >= 0; i--) {
      this.staged += `<${this.records++}:${'x'.repeat(random.below(random.pick(recordSizes)))}>`;
    }
    this.committer.enlist(this);
  }

  private next(): void {
    this.earlier.push({ path: this.path, content: this.committed });
    this.number++;
    this.committed = '';
    this.failed = [];
  }

  collect(batch: CommitBatch): void {
    if (this.staged === '') return;
    this.underWay = this.committed + this.staged;
    batch.write(
      this.committer.file(this.path),
      this.committed.length,
      Buffer.from(this.staged, 'latin1'),
    );
    this.staged = '';
  }

  override onFailed(): void {
    const wasUnderWay = this.underWay !== undefined;
    super.onFailed();
    if (wasUnderWay) this.next();
  }

  protected drop(): void {
    this.staged = '';
  }

  override async recover(committer: Committer): Promise<Outcome> {
    for (const { path, content } of this.earlier) {
      const found = this.world.content(path);
      if (!this.leniency.failedMayReappear || !found.startsWith(content)) {
        assert.ok(found === content, difference(path, found, content));
      }
    }
    return super.recover(committer);
  }
}

/** Writes to places in a file, again and again. */
export class Overwriter extends FileModel {
  private readonly staged = new Map<number, string>();
  private version = 0;

  get path(): string {
    return 'b/slots';
  }

  act(random: SimRandom): void {
    for (let i = random.below(3); i >= 0; i--) {
      this.staged.set(random.below(8), `${this.version++}`.padStart(700, '.'));
    }
    this.committer.enlist(this);
  }

  collect(batch: CommitBatch): void {
    if (this.staged.size === 0) return;
    const content = Buffer.alloc(5600, '-');
    content.write(this.committed, 0, 'latin1');
    const file = this.committer.file(this.path);
    if (this.committed === '') batch.write(file, 0, Buffer.from(content));
    for (const [slot, text] of this.staged) {
      content.write(text, slot * 700, 'latin1');
      batch.write(file, slot * 700, Buffer.from(text));
    }
    this.underWay = content.toString('latin1');
    this.staged.clear();
  }

  protected drop(): void {
    this.staged.clear();
  }
}

/** Replaces a small file. */
export class Replacer extends FileModel {
  private version = 0;
  private staged: string | undefined;

  get path(): string {
    return 'b/o.dat';
  }

  act(random: SimRandom): void {
    this.staged = `${this.version++} ${'s'.repeat(random.below(1500))}`;
    this.committer.enlist(this);
  }

  collect(batch: CommitBatch): void {
    if (this.staged === undefined) return;
    this.underWay = this.staged;
    batch.replace(this.path, Buffer.from(this.staged));
    this.staged = undefined;
  }

  protected drop(): void {
    this.staged = undefined;
  }
}

/** Appends to a file, and now and then puts a shorter one in its place. */
export class Compactor extends FileModel {
  private staged = '';
  private compacting = false;
  /** What a compaction that has begun may leave. */
  private replacement: string | undefined;
  private generation = 0;

  get path(): string {
    return 'a/compacted';
  }

  act(random: SimRandom): void {
    if (this.compacting) return;
    if (random.chance(0.3) && this.staged === '' && this.underWay === undefined) {
      this.compact().catch(() => {});
      return;
    }
    this.staged += `+${random.below(1000)}${'y'.repeat(random.below(900))}`;
    this.committer.enlist(this);
  }

  private async compact(): Promise<void> {
    const { committer } = this;
    this.compacting = true;
    try {
      await committer.retire(this.path);
      if (committer !== this.committer) return;
      const text = `[${++this.generation}]`;
      this.replacement = text;
      await this.world.replaceFile(this.path, text);
      if (committer !== this.committer) return;
      this.committed = text;
      this.replacement = undefined;
      assert.equal(await this.world.readThrough(committer, this.path), text);
    } finally {
      if (committer === this.committer && this.replacement === undefined) this.compacting = false;
    }
  }

  collect(batch: CommitBatch): void {
    if (this.staged === '') return;
    this.underWay = this.committed + this.staged;
    const file = this.committer.file(this.path);
    batch.write(file, this.committed.length, Buffer.from(this.staged, 'latin1'));
    this.staged = '';
  }

  protected drop(): void {
    this.staged = '';
  }

  override recover(committer: Committer): Promise<Outcome> {
    const { replacement } = this;
    this.replacement = undefined;
    this.compacting = false;
    if (replacement !== undefined && this.world.content(this.path) === replacement) {
      this.committed = replacement;
    }
    return super.recover(committer);
  }
}

/** A directory that is removed and made again. */
export class Tree implements Model {
  private readonly world: CommitWorld;
  private committer: Committer;
  private readonly leniency: Leniency;
  private inner: TreeFile;
  private removing = false;
  private generation = 0;

  constructor(world: CommitWorld, committer: Committer, leniency: Leniency) {
    this.world = world;
    this.committer = committer;
    this.leniency = leniency;
    this.inner = new TreeFile(world, committer, leniency);
  }

  act(random: SimRandom): void {
    if (this.removing) return;
    if (random.chance(0.25)) {
      this.remove().catch(() => {});
      return;
    }
    this.inner.stage(`${this.generation}`.padEnd(random.below(1200), 't'));
    this.committer.enlist(this);
  }

  private async remove(): Promise<void> {
    const { committer, world } = this;
    this.removing = true;
    await committer.remove(['t'], () => world.removeTree('t'));
    if (committer !== this.committer) return;
    while (!(await isMade(committer))) await world.sleep(5);
    if (committer !== this.committer) return;
    this.begin();
  }

  private begin(): void {
    this.generation++;
    this.inner = new TreeFile(this.world, this.committer, this.leniency);
    this.removing = false;
  }

  collect(batch: CommitBatch): void {
    if (!this.removing) this.inner.collect(batch);
  }

  onCommitted(): void {
    this.inner.onCommitted();
  }

  onFailed(): void {
    this.inner.onFailed();
  }

  async recover(committer: Committer): Promise<Outcome> {
    this.committer = committer;
    if (!this.removing) {
      const outcome = await this.inner.recover(committer);
      // Nothing was committed below it yet.
      if (!this.world.exists('t')) await this.world.makeDirectory('t');
      return outcome;
    }
    if (this.world.exists('t')) await this.world.removeTree('t');
    await this.world.makeDirectory('t');
    this.begin();
    return 'nothing';
  }
}

function isMade(committer: Committer): Promise<boolean> {
  return committer.makeDirectory('t').then(
    () => true,
    () => false,
  );
}

class TreeFile extends FileModel {
  private staged: string | undefined;

  get path(): string {
    return 't/file';
  }

  act(): void {}

  stage(text: string): void {
    this.staged = text;
  }

  collect(batch: CommitBatch): void {
    if (this.staged === undefined) return;
    this.underWay = this.committed + this.staged;
    const file = this.committer.file(this.path);
    batch.write(file, this.committed.length, Buffer.from(this.staged));
    this.staged = undefined;
  }

  protected drop(): void {
    this.staged = undefined;
  }
}

/** Notes, dropped now and then. */
export class Noter implements Model {
  private committer: Committer;
  private readonly leniency: Leniency;
  /** All that were committed, and how many of them were dropped. */
  private notes: string[] = [];
  private dropped = 0;
  private staged: string[] = [];
  private underWay: string[] | undefined;
  private failed: (readonly string[])[] = [];
  private version = 0;

  constructor(_world: CommitWorld, committer: Committer, leniency: Leniency) {
    this.committer = committer;
    this.leniency = leniency;
  }

  act(random: SimRandom): void {
    if (random.chance(0.3)) {
      this.committer.dropNotes('key');
      this.dropped = this.notes.length;
      return;
    }
    this.staged.push(`n${this.version++}`);
    this.committer.enlist(this);
  }

  collect(batch: CommitBatch): void {
    if (this.staged.length === 0) return;
    this.underWay = this.staged;
    for (const text of this.staged) batch.note('key', Buffer.from(text));
    this.staged = [];
  }

  onCommitted(): void {
    if (this.underWay !== undefined) {
      this.notes.push(...this.underWay);
      this.failed = [];
    }
    this.underWay = undefined;
  }

  onFailed(): void {
    if (this.underWay !== undefined) this.failed.push(this.underWay);
    this.underWay = undefined;
    this.staged = [];
  }

  recover(committer: Committer): Promise<Outcome> {
    this.committer = committer;
    this.staged = [];
    const found = committer.takeNotes('key').map(String);
    const underWay = this.underWay ?? [];
    this.underWay = undefined;
    let outcome: Outcome = underWay.length === 0 ? 'nothing' : 'none';
    const last = found.at(-1);
    if (last !== undefined && underWay.at(-1) === last) {
      this.notes.push(...underWay);
      outcome = 'all';
    } else if (this.leniency.failedMayReappear && last !== undefined) {
      const back = this.failed.find((notes) => notes.at(-1) === last);
      if (back !== undefined) this.notes.push(...back);
    }
    const from = this.notes.length - found.length;
    assert.deepEqual(found, this.notes.slice(Math.max(from, 0)), 'notes');
    assert.ok(from <= this.dropped, `notes are missing: ${found.length}, dropped ${this.dropped}`);
    this.dropped = from;
    this.failed = [];
    return Promise.resolve(outcome);
  }
}
