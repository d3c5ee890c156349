/** What a restricted worker does for each message must not be decided anew each time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DeliveryScreen } from '../../src/rights/delivery-screen.ts';
import { Lanes } from '../../src/rights/lanes.ts';
import { startWorld } from './world.ts';

for (const [name, rules] of [
  ['denials', 'publish: { deny: "secret.>" }, subscribe: { deny: "secret.>" }'],
  ['rights', 'streams: { S: { manage: "s.>" } }'],
] as const) {
  test(`the pulls, deliveries and acknowledgements of a user with ${name} take the short ways`, async (t) => {
    const user = (await startWorld({ app: rules })).as('app');
    await user.api('STREAM.CREATE.S', { name: 'S', subjects: ['s.>'] });
    await user.consumer('S', 'C');
    const work = async (): Promise<void> => {
      for (let n = 0; n < 3; n++) {
        await user.store(`s.${n}`);
        assert.ok(await user.ack((await user.next('S', 'C'))!));
      }
    };
    await work();
    const lanes = t.mock.method(Lanes.prototype, 'find').mock;
    const screen = t.mock.method(DeliveryScreen.prototype, 'passesStored').mock;
    await work();
    const kinds = lanes.calls.map(({ result }) => result?.kind);
    assert.deepEqual(kinds, ['pull', 'ack', 'pull', 'ack', 'pull', 'ack']);
    assert.deepEqual(
      screen.calls.map(({ result }) => result),
      [true, true, true],
    );
  });
}
