import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { test } from 'node:test';
import { watchForSpins } from './spin-watch.ts';

const cpuMsMax = 1000;

async function resolveForEver(): Promise<void> {
  for (;;) await Promise.resolve();
}

function loopForEver(): void {
  while (performance.now() > 0);
}

const ways: Readonly<Record<string, () => unknown>> = { resolveForEver, loopForEver };

async function runItself(way: string): Promise<string> {
  const env = { ...process.env, SPIN: way };
  const args = [import.meta.filename];
  const child = spawn(process.execPath, args, { env, stdio: ['ignore', 'ignore', 'pipe'] });
  let text = '';
  child.stderr.setEncoding('utf8').on('data', (more: string) => {
    text += more;
  });
  const code = await new Promise((done) => child.on('close', done));
  assert.notEqual(code, 0);
  return text;
}

const spin = ways[process.env['SPIN'] ?? ''];
if (spin !== undefined) {
  watchForSpins(cpuMsMax)('what it was');
  setTimeout(spin, 10);
} else {
  for (const way of Object.keys(ways)) {
    test(`a process is ended that spins, with the stack of who does it: ${way}`, async () => {
      const text = await runItself(way);
      assert.match(text, /spins: .*\nwhat it was\n/);
      assert.match(text, new RegExp(`at .*${way} .*spin-watch\\.slow\\.test\\.ts`));
    });
  }
}
