/** Many schedules that are due at the same time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { IngestFixture } from '../test-support/ingest-fixture.ts';

test('all fire once, piece by piece, without a pause between the pieces', async (t) => {
  const f = await IngestFixture.open({ allow_msg_schedules: true, allow_rollup_hdrs: true });
  const at = new Date(f.time.nowMs() + 2000).toISOString();
  for (let i = 0; i < 2000; i++)
    f.send(`s.plan.${i}`, '', [`Nats-Schedule: @at ${at}`, `Nats-Schedule-Target: s.to.${i}`], '');
  await f.settle(1900);
  const { store } = f.stream;
  assert.equal(store.state().lastSequence, 2000);
  const asked = t.mock.method(store, 'dueSchedules');
  await f.settle(300);
  assert.deepEqual([store.state().msgs, store.state().lastSequence], [2000, 4000]);
  await f.settle(5000);
  assert.equal(asked.mock.callCount(), 8);
});
