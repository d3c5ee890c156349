import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jobsInTurnMax, PacedJobs } from '../../platform/paced-jobs.ts';
import type { ApiRequest } from '../local/api-listener.ts';
import { RequestPace, requestPace } from './request-pace.ts';

function setUp() {
  const due: (() => void)[] = [];
  const later = (callback: () => void): void => void due.push(callback);
  const jobs = new PacedJobs({ endOfTurn: later, yieldThen: later });
  const pace = new RequestPace(jobs, { error: assert.fail });
  const begun: number[] = [];
  let sent = 0;
  const send = (from: object, count: number, bytes = 0): void => {
    const request = { from, payload: Buffer.alloc(bytes) } as ApiRequest;
    for (let i = 0; i < count; i++) {
      const n = sent++;
      pace.admit('A', request, () => begun.push(n));
    }
  };
  const finish = async (): Promise<void> => {
    while (due.length > 0) {
      due.shift()!();
      await new Promise(setImmediate);
    }
    assert.deepEqual(begun, [...Array(sent).keys()]);
  };
  return { jobs, send, finish };
}

test('a client with many waiting requests is not read until they have begun', async () => {
  const { send, finish } = setUp();
  const client = { pauses: 0, pause: () => client.pauses++, resume: () => client.pauses-- };
  send(client, jobsInTurnMax + requestPace.pausesClient.count);
  assert.equal(client.pauses, 0);
  send(client, 10);
  assert.ok(client.pauses > 0);
  await finish();
  assert.equal(client.pauses, 0);
});

test('requests from another server wait up to a limit, and none is dropped', async () => {
  const { jobs, send, finish } = setUp();
  const route = { link: {} };
  send(route, 2 * requestPace.waitingMax.count);
  assert.equal(jobs.waitingOf('A'), requestPace.waitingMax.count);
  await finish();
  send(route, 200, 1 << 20);
  assert.equal(jobs.waitingOf('A'), requestPace.waitingMax.bytes >> 20);
  await finish();
});
