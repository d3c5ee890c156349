import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseCommandLine } from '../../src/cli/command-line.ts';
import { commandRows } from '../../src/cli/command-rows.ts';
import { manual, read } from './blocks.ts';

test('the commands take every flag that the manual shows them with', () => {
  let count = 0;
  for (const page of manual) {
    for (const [line, name, rest = ''] of read(page).matchAll(
      /tnatsd ([a-z-]+) ([^`#|<>&;"\n]*)/g,
    )) {
      const row = commandRows.find((one) => one.name === name);
      if (row === undefined || !/(^| )-/.test(rest)) continue;
      // A sentence may name a flag without its value.
      const args = [...rest.trim().split(/ +/), 'value'];
      assert.doesNotThrow(() => parseCommandLine(row, args), `${page}: ${line}`);
      count++;
    }
  }
  assert.ok(count > 30, `only ${count} commands were found`);
});
