/**
 * Scripts with the complete expected course, as etcd's Raft has them: a command, `----`, what all members said.
 * `REWRITE=1 npm test -- raft/scripts` writes down what happens now.
 */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { projectRoot } from '../../../src/base/test-support/project-root.ts';
import { Stage } from './stage.ts';

const folder = join(projectRoot, 'test/sim/raft/scripts');

/** Blocks are parted by empty lines; one that begins with `#` is a comment. */
function play(script: string): string {
  const stage = new Stage();
  const blocks = script.trimEnd().split('\n\n');
  const played = blocks.map((block) => {
    const lines = block.split('\n');
    const comments = lines.filter((line) => line.startsWith('#'));
    const command = lines.find((line) => !line.startsWith('#'));
    if (command === undefined) return block;
    return [...comments, command, '----', stage.run(command)].join('\n');
  });
  return `${played.join('\n\n')}\n`;
}

for (const name of readdirSync(folder).sort()) {
  test(`script ${name}`, () => {
    const path = join(folder, name);
    const script = readFileSync(path, 'utf8');
    const played = play(script);
    if (process.env['REWRITE'] === '1') writeFileSync(path, played);
    else assert.equal(played, script);
  });
}
