import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sampleCount } from '../../../src/base/test-support/sample.ts';
import { eachSeed } from '../../../src/base/test-support/seeds.ts';
import { simulateInterest } from './interest-simulation.ts';

async function assertSound(seed: number): Promise<void> {
  const { lost, kept, story, acknowledged } = await simulateInterest(seed);
  assert.ok(lost.length + kept.length === 0, [...lost, ...kept, ...story].join('\n'));
  assert.ok(acknowledged > 0, 'something happened');
}

const seeds = {
  'a filter is widened while the leader of the stream does not hear the meta leader': 2,
  'unwanted messages come while another stream is updated': 1,
  'messages come for a stream without consumers, whose leader is in doubt': 3,
  'the stream has new filters before the leader of the consumer': 15,
  'a change of filters is asked for again and again': 31,
};

for (const [when, seed] of Object.entries(seeds))
  test(`nothing wanted is lost and nothing unwanted stays when ${when}`, () => assertSound(seed));

test('random interest streams keep what is wanted, and nothing else', async () => {
  await eachSeed(sampleCount(1, 4), (seed) => assertSound(seed + 5));
});
