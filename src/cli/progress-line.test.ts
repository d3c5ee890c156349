import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ProgressLine, type Screen } from './progress-line.ts';

function shown(screen: Screen, timesMs: readonly number[]): string {
  let [nowMs, text] = [0, ''];
  const line = new ProgressLine({ monotonicMs: () => nowMs }, screen, (more) => (text += more));
  for (nowMs of timesMs) line.show(`at ${nowMs} ms`);
  line.clear();
  line.clear();
  return text.replaceAll('\r\x1b[K', '|');
}

test('a terminal gets one line that fits, and that is erased at the end', () => {
  assert.equal(shown({ isTTY: true, columns: 9 }, [0, 100, 200]), '|at 0 ms|at 200 m|');
});

test('a log gets a plain line every 15 seconds', () => {
  assert.equal(shown({}, [0, 14_000, 15_000, 16_000]), 'at 15000 ms\n');
});
