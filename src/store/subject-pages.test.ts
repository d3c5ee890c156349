import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '../platform/sim/sim-random.ts';
import { SimTime } from '../platform/sim/sim-time.ts';
import { SimTrace } from '../platform/sim/sim-trace.ts';
import { WorkTurns } from '../platform/work-turns.ts';
import { FilterSets } from './filter-set.ts';
import { SubjectIndex } from './format/subject-index.ts';
import { SubjectPages } from './subject-pages.ts';
import { SubjectQuestions } from './subject-questions.ts';
import { setFields } from './test-support/set-fields.ts';

const limit = 100;
const keys = 1000;
const keyOf = (number: number): string => `kv.${String(number).padStart(5, '0')}.name`;

class PageWorld {
  readonly index = new SubjectIndex(1);
  private readonly time = new SimTime(new SimRandom(1), new SimTrace());
  readonly turns = new WorkTurns(this.time);
  private readonly sets = new FilterSets();
  private readonly pages = new SubjectPages(
    this.index,
    new SubjectQuestions(this.index, this.turns),
    () => this.time.monotonicMs(),
  );
  /** Runs between two pieces. */
  between = (): void => {};
  pieces = 0;

  constructor() {
    this.turns.share = 80;
    const next = this.turns.next.bind(this.turns);
    this.turns.next = () => {
      this.pieces++;
      this.between();
      return next();
    };
    for (let i = 0; i < keys; i++) this.add(keyOf(i * 2));
  }

  add(subject: string): void {
    setFields(this.index, this.index.ensureText(subject), { total: 1 });
  }

  remove(subject: string): void {
    this.index.remove(this.index.findText(subject));
  }

  async page(offset: number, filter = 'kv.*.name'): Promise<{ total: number; subjects: string[] }> {
    const subjects: string[] = [];
    const visit = (buffer: Buffer, start: number, end: number): void => {
      subjects.push(buffer.latin1Slice(start, end));
    };
    const reading = this.pages.read(this.sets.ofOne(filter), { offset, limit, visit });
    return { total: await this.time.runUntil(reading), subjects };
  }

  /** As clients do: until they have as many as there are. */
  async all(): Promise<string[]> {
    const subjects: string[] = [];
    for (;;) {
      const page = await this.page(subjects.length);
      subjects.push(...page.subjects);
      if (page.total <= subjects.length) return subjects;
      assert.ok(page.subjects.length > 0, 'somebody would ask for ever');
    }
  }

  wait(ms: number): Promise<void> {
    return this.time.run(ms);
  }
}

test('subjects come in pages, in order', async () => {
  const w = new PageWorld();
  const expected = Array.from({ length: keys }, (_, i) => keyOf(i * 2));
  assert.deepEqual(await w.all(), expected);
  assert.deepEqual(await w.page(keys - 5), { total: keys, subjects: expected.slice(-5) });
  assert.deepEqual(await w.page(keys + 5), { total: keys, subjects: [] });
  assert.deepEqual(await w.page(0, 'kv.00004.*'), { total: 1, subjects: [keyOf(4)] });
});

test('a page of subjects goes on behind the last one of the page before, whatever came and went', async () => {
  const w = new PageWorld();
  let changes = 0;
  // Keys with odd numbers come, half of those with even ones go, all over the place.
  w.between = () => {
    const number = (changes * 37) % keys;
    w.add(keyOf(number * 2 + 1));
    if (number % 2 === 1 && w.index.findText(keyOf(number * 2)) >= 0) w.remove(keyOf(number * 2));
    changes++;
  };
  const subjects = await w.all();
  assert.ok(changes > 50);
  assert.equal(new Set(subjects).size, subjects.length, 'none twice');
  const stayed = Array.from({ length: keys / 2 }, (_, i) => keyOf(i * 4));
  const missing = stayed.filter((subject) => !subjects.includes(subject));
  assert.deepEqual(missing, []);
  assert.deepEqual(subjects, [...subjects].sort());
});

test('the next page of subjects does not cost what the pages before did', async () => {
  const w = new PageWorld();
  await w.page(0);
  for (let offset = limit; offset < keys; offset += limit) {
    w.pieces = 0;
    await w.page(offset);
    assert.ok(w.pieces <= 6, `${w.pieces} pieces at ${offset}`);
  }
  // Who comes much later gets what is there then at that place.
  await w.wait(61_000);
  w.add('kv.0.name');
  assert.equal((await w.page(500)).subjects[0], keyOf(998));
});
