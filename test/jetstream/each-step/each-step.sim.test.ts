import { test } from 'node:test';
import { isWhole, sampleCombinations } from '../../../src/base/test-support/sample.ts';
import { eachSeed } from '../../../src/base/test-support/seeds.ts';
import { changes } from './changes.ts';
import { beginnings, faults, playEachStep } from './play.ts';

const rowsOf = (how: string, where: string, names: string[]) =>
  names.map((what) => ({ what, how, where }));

/** Each of these guards a mechanism of its own, so they are always played. */
const always = [
  ...rowsOf('the server is stopped', 'in the files', [
    'an idle consumer of an interest stream ends',
  ]),
  ...rowsOf('the disk fails, and then the server is stopped', 'in the files', [
    'TTLs are turned on',
  ]),
  ...rowsOf('the disk fails for a while', 'in the files', ['a stream is deleted']),
  ...rowsOf('one operation fails', 'in the files', [
    'max_msgs_per_subject is lowered',
    'a subject is rolled up',
    'TTLs are turned on',
    'a consumer is deleted',
  ]),
  ...rowsOf('the disk fails, and then the power', 'in the journal', [
    'a stream is deleted',
    'a source is removed',
    'a stream without consumers gets interest retention',
    'a consumer of an interest stream gets another filter',
    'the last consumer of an interest stream is deleted',
  ]),
  ...rowsOf('the power fails', 'in the files', [
    'a message is deleted',
    'a consumer of an interest stream is deleted',
    'a TTL leaves a marker',
  ]),
];

const axes = {
  what: Object.keys(changes),
  how: Object.keys(faults),
  where: Object.keys(beginnings),
};

for (const { what, how, where } of [
  ...(isWhole ? [] : always),
  ...sampleCombinations(axes, 1000),
]) {
  const play = { change: changes[what]!, fault: faults[how]!, begin: beginnings[where]! };
  test(`${what} with the state ${where}, and at each step ${how}`, async () => {
    await eachSeed(1, (seed) => playEachStep(play, seed));
  });
}
