import assert from 'node:assert/strict';
import { test } from 'node:test';
import { most, streamTurns, together } from './stream-turns.ts';

/** Works that end when they are told to. */
class Works {
  readonly turns = streamTurns();
  readonly underWay: { readonly name: string; end(): void }[] = [];

  async add(account: object, name: string, count = 1): Promise<void> {
    for (let i = 0; i < count; i++) {
      void this.turns.runFor(account, () => {
        return new Promise<void>((end) => this.underWay.push({ name, end }));
      });
    }
    await this.settle();
  }

  async end(at: number): Promise<void> {
    this.underWay.splice(at, 1)[0]?.end();
    await this.settle();
  }

  async settle(): Promise<void> {
    for (let i = 0; i < 9; i++) await Promise.resolve();
  }

  get names(): string {
    return this.underWay.map(({ name }) => name).join('');
  }
}

test('so many at a time; accounts have their turns one after the other', async () => {
  const works = new Works();
  const [a, b] = [{}, {}];
  await works.add(a, 'a', 1000);
  assert.equal(works.names, 'a'.repeat(together));
  // One that has none under way does not wait for the thousand.
  await works.add(b, 'b', 3);
  assert.equal(works.names, `${'a'.repeat(together)}b`);
  for (let i = 0; i < 5; i++) await works.end(0);
  assert.equal(works.names, 'aaababab');
  while (works.underWay.length > 0) await works.end(0);
});

test('however many accounts there are, no more than so many have one under way', async () => {
  const works = new Works();
  for (let i = 0; i < 100; i++) await works.add({}, 'x');
  assert.equal(works.underWay.length, most);
  for (let i = 0; i < 100; i++) await works.end(0);
  assert.equal(works.underWay.length, 0);
});

test('what fails gives its turn to the next', async () => {
  const turns = streamTurns();
  const account = {};
  for (let i = 0; i < 50; i++) {
    await assert.rejects(turns.runFor(account, () => Promise.reject(new Error('no'))));
  }
  assert.equal(await turns.runFor(account, () => Promise.resolve(7)), 7);
});
