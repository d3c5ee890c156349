import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ChangeQueue, sharedKey } from './change-queue.ts';

/** Works that end when they are told to. */
class Works {
  readonly log: string[] = [];
  private readonly ends = new Map<string, () => void>();
  readonly lane = new ChangeQueue();

  add(name: string, key?: string): void {
    this.lane.enqueue(key, () => this.begin(name), !name.startsWith('kept'));
  }

  read(name: string): void {
    this.lane.enqueueRead(() => this.begin(name));
  }

  private begin(name: string): Promise<void> {
    this.log.push(name);
    return new Promise((resolve) => this.ends.set(name, resolve));
  }

  async end(name: string): Promise<void> {
    this.ends.get(name)?.();
    for (let i = 0; i < 9; i++) await Promise.resolve();
  }

  take(): string {
    return this.log.splice(0).join(' ');
  }
}

test('changes of different keys run together, those of one key in their order', async () => {
  const works = new Works();
  works.lane.open();
  works.add('a1', 'a');
  works.add('b1', 'b');
  works.add('a2', 'a');
  works.add('c1', 'c');
  assert.equal(works.take(), 'a1 b1 c1');
  await works.end('b1');
  assert.equal(works.take(), '');
  await works.end('a1');
  assert.equal(works.take(), 'a2');
  let idle = false;
  void works.lane.idle().then(() => {
    idle = true;
  });
  await works.end('a2');
  assert.equal(idle, false);
  await works.end('c1');
  assert.equal(idle, true);
});

test('a change without a key is alone', async () => {
  const works = new Works();
  works.lane.open();
  works.add('a', 'a');
  works.add('all');
  works.add('b', 'b');
  assert.equal(works.take(), 'a');
  await works.end('a');
  assert.equal(works.take(), 'all');
  await works.end('all');
  assert.equal(works.take(), 'b');
});

test('no more than so many at a time, and what waits can be dropped but for what somebody waits for', async () => {
  const works = new Works();
  works.lane.open();
  for (let i = 0; i < 300; i++) works.add(`w${i}`, String(i));
  works.add('kept', 'k');
  assert.equal(works.take().split(' ').length, 128);
  assert.equal(works.lane.drop(), 172);
  await works.end('w0');
  assert.equal(works.take(), 'kept');
});

test('nothing begins before the lane is open; reads do not pass what came before them', async () => {
  const works = new Works();
  works.read('r1');
  works.read('r2');
  works.add('a', 'a');
  works.read('r3');
  assert.equal(works.take(), '');
  works.lane.open();
  assert.equal(works.take(), 'r1 r2');
  // Those that come now wait for reads before them, and not for changes behind these.
  works.add('later');
  works.read('r4');
  await works.end('r1');
  assert.equal(works.take(), '');
  await works.end('r2');
  assert.equal(works.take(), 'a');
  assert.equal(works.lane.readsWait, true);
  await works.end('a');
  assert.equal(works.take(), 'r3 r4');
  assert.equal(works.lane.readsWait, false);
  await works.end('r3');
  await works.end('r4');
  assert.equal(works.take(), 'later');
});

test('what waits begins at once when it will change nothing', async () => {
  const works = new Works();
  works.lane.open();
  works.add('all');
  works.add('b');
  works.read('r');
  works.take();
  works.lane.flush();
  assert.equal(works.take(), 'b r');
});

test('changes with a shared key run beside each other, and beside no other change of that stream', async () => {
  const works = new Works();
  works.lane.open();
  works.add('purge1', sharedKey('a'));
  works.add('purge2', sharedKey('a'));
  works.add('other', 'b');
  works.add('consumer', 'a c');
  works.add('purge3', sharedKey('a'));
  assert.equal(works.take(), 'purge1 purge2 other');
  await works.end('purge1');
  assert.equal(works.take(), '');
  await works.end('purge2');
  assert.equal(works.take(), 'consumer');
  await works.end('consumer');
  assert.equal(works.take(), 'purge3');
});

test('a change that waits for its stream holds up no other stream, and nothing passes it that must not', async () => {
  const works = new Works();
  works.lane.open();
  works.add('purge', 'a');
  works.add('consumer', 'a c');
  works.add('other', 'b c');
  works.add('all', undefined);
  assert.deepEqual([works.take(), works.lane.length], ['purge other', 2]);
  await works.end('other');
  await works.end('purge');
  assert.equal(works.take(), 'consumer');
  await works.end('consumer');
  assert.equal(works.take(), 'all');
});

test('many purges of one stream leave room for another stream', () => {
  const works = new Works();
  works.lane.open();
  for (let i = 0; i < 250; i++) works.add(`purge${i}`, sharedKey('a'));
  works.add('other', 'b c');
  assert.match(works.take(), / other$/);
});
