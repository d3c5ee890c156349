import assert from 'node:assert/strict';
import test from 'node:test';
import type { ServiceResponse } from '../account/service-responses.ts';
import { hopsOf, TracedHops } from './traced-hops.ts';

/** Three servers: one passes the message on to two more. */
function traced() {
  const hops = new TracedHops();
  let ended = 0;
  const owner = {
    remove: () => {
      ended++;
    },
  };
  hops.addWay({ owner } as unknown as ServiceResponse);
  hops.expectOne();
  hops.expectOne();
  return { hops, ended: () => ended };
}

test('the way back is open until the traces of all servers came, in any order', () => {
  const { hops, ended } = traced();
  hops.receive('2.1', 0);
  hops.receive('1', 0);
  hops.receive('1', 0);
  hops.receive('2', 2);
  assert.equal(ended(), 0);
  hops.receive('2.2', 0);
  assert.equal(ended(), 1);
});

test('a trace that says nothing of hops is none', () => {
  const trace = (request: object, hops?: number) =>
    hopsOf(Buffer.from(JSON.stringify({ request, hops })));
  assert.deepEqual(trace({ header: { 'Nats-Trace-Hop': ['1.2'] } }, 3), { hop: '1.2', hops: 3 });
  assert.deepEqual(trace({ header: { 'Nats-Trace-Hop': ['1'] } }), { hop: '1', hops: 0 });
  assert.equal(trace({ header: {} }), undefined);
  assert.equal(trace({}), undefined);
  assert.equal(hopsOf(Buffer.from('x')), undefined);
  assert.equal(hopsOf(Buffer.from('null')), undefined);
});
