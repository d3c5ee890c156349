import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { decodeEarlyFiles } from './early-format.ts';
import { EarlyLog, type EarlyLogParts, earlyLimits } from './early-log.ts';

Object.assign(earlyLimits, { bytesMin: 100, bytesMax: 400 });

/** A log with the entry "a" in one file and "b" in the other. The journal has just stored "a". */
async function start() {
  const files: Buffer[] = [];
  /** The files after each change that was awaited. */
  const states: Buffer[][] = [];
  const writes = { addedCount: 0, storedCount: 0, settled: async () => {} };
  let failsAfter: number | undefined;
  const open = async () => {
    const file = Buffer.alloc(earlyLimits.bytesMax);
    const change = async <T>(result: T): Promise<T> => {
      states.push(files.map((one) => Buffer.from(one)));
      return result;
    };
    files.push(file);
    const writeNow = (bytes: Buffer, position: number): number => {
      file.set(bytes.subarray(0, failsAfter), position);
      if (failsAfter !== undefined) throw new Error('ENOSPC');
      return bytes.length;
    };
    return {
      writeNow,
      write: (bytes: Buffer) => change(writeNow(bytes, 0)),
      truncate: (end: number) => change(file.fill(0, end)),
    };
  };
  const log = new EarlyLog({
    disk: { open },
    writes,
    timers: { after: () => ({}) },
    scheduler: { endOfTurn: (run: () => void) => run() },
    random: { bytes: Buffer.alloc },
  } as unknown as EarlyLogParts);
  log.open();
  await nextTurn();
  const era = log.newEra();
  const add = (letter: string, bytes = 100, bytesBeforeFailure?: number): void => {
    failsAfter = bytesBeforeFailure;
    writes.addedCount++;
    log.add(era, Buffer.alloc(bytes, letter));
    log.whenWritten(() => {});
  };
  const recovered = (): string =>
    decodeEarlyFiles(era.run, files, true).entries.get(era.number)?.join() ?? '';
  add('a');
  add('b');
  writes.storedCount = 1;
  states.length = 0;
  return { add, recovered, writes, log, files, states, run: era.run };
}

for (const [reason, bytes] of [
  ['disk', 100],
  ['file', 300],
] as const) {
  test(`a torn write after a full ${reason} loses no earlier entry`, async () => {
    const { add, recovered } = await start();
    add('c', bytes, 0);
    add('d', 100, 50);
    assert.match(recovered(), /b/);
  });
}

test('the log leaves a full file when the journal has caught up', async () => {
  const { add, recovered, writes } = await start();
  add('c', 300);
  writes.storedCount = 2;
  add('d', 300);
  assert.match(recovered(), /d/);
});

test('a wipe waits for the journal, and a kill at any of its steps leaves a complete log', async () => {
  const { add, recovered, writes, log, files, states, run } = await start();
  assert.equal(await log.wipe(), false);
  assert.match(recovered(), /b/);
  writes.storedCount = 2;
  assert.equal(await log.wipe(), true);
  assert.ok(files.every((file) => !file.includes('aaa') && !file.includes('bbb')));
  assert.equal(states.length, 4);
  await nextTurn();
  for (const letter of 'cde') add(letter);
  assert.match(recovered(), /e/);
  for (const state of [...states, files]) assert.ok(decodeEarlyFiles(run, state, true).isComplete);
});
