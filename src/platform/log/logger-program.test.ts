import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { eventually } from '../../../test/patience.ts';
import { openLoggerProgram } from './logger-program.ts';

const id = { tag: 'nats-server', pid: 7, hostname: 'here', nowMs: () => 0 };

/** Puts a `logger` of this shell text in front of the machine's; resolves with what it writes to `$LOG`. */
function install(t: TestContext, script: string): () => string {
  const folder = fs.mkdtempSync(join(tmpdir(), 'tnatsd-logger-'));
  const log = join(folder, 'log');
  const { PATH, LOG } = process.env;
  t.after(() => {
    Object.assign(process.env, { PATH });
    if (LOG === undefined) delete process.env.LOG;
    fs.rmSync(folder, { recursive: true, force: true });
  });
  fs.writeFileSync(join(folder, 'logger'), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  Object.assign(process.env, { PATH: `${folder}:${PATH}`, LOG: log });
  return () => (fs.existsSync(log) ? fs.readFileSync(log, 'utf8') : '');
}

/** Opens the log once: a late line must not make it again while its folder is removed. */
const readLines = (shown: string): string =>
  `while IFS= read -r line; do printf '%s\\n' "${shown}$line"; done >> "$LOG"`;
const skip = process.platform === 'win32';

test('a logger without --prio-prefix gets lines with their priority, too', { skip }, async (t) => {
  // As busybox and BSD: an option that it does not know ends it.
  const plain = `case "$1" in --*) echo "unrecognized option: $1" >&2; exit 1;; esac`;
  const text = install(t, `${plain}\n${readLines('$1 $2 $3 $4: ')}`);
  const output = await openLoggerProgram(id);
  for (const [level, line] of [
    ['INF', 'hello'],
    ['ERR', 'a fault'],
    ['INF', 'again\nand on'],
    ['FTL', 'the end'],
  ] as const) {
    output.write(level, line);
  }
  output.close();
  const lines = await eventually('all lines', () => {
    const all = text().trimEnd().split('\n');
    return all.length === 4 && all;
  });
  // Each priority has a process of its own.
  assert.deepEqual(lines.sort(), [
    '-p daemon.crit -t nats-server[7]: the end',
    '-p daemon.err -t nats-server[7]: a fault',
    '-p daemon.notice -t nats-server[7]: again\\nand on',
    '-p daemon.notice -t nats-server[7]: hello',
  ]);
});

test('that of util-linux gets all in order, and is started again when it ended', {
  skip,
}, async (t) => {
  const help = `[ "$1" = --help ] && { echo '--id --prio-prefix'; exit; }`;
  // It ends behind the second line.
  const text = install(
    t,
    `${help}\n${readLines('').replace('; done', `; [ "$line" = "<29>b" ] && exit; done`)}`,
  );
  const output = await openLoggerProgram(id);
  t.after(() => output.close());
  output.write('ERR', 'a');
  output.write('INF', 'b');
  await eventually('both', () => text() === '<27>a\n<29>b\n');
  await eventually('a line of the next one', () => {
    output.write('DBG', 'c');
    return text().endsWith('<31>c\n');
  });
});

test('a machine without a logger says so', { skip }, async (t) => {
  const { PATH } = process.env;
  t.after(() => Object.assign(process.env, { PATH }));
  process.env.PATH = '/nonexistent';
  await assert.rejects(openLoggerProgram(id), { code: 'ENOENT' });
});
