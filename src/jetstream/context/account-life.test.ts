import assert from 'node:assert/strict';
import { test } from 'node:test';
import { recoverAccount } from '../local/recover-account.ts';
import { ApiWorld } from '../test-support/api-world.ts';

test('the next account of a name begins when everything of the one before has ended', () =>
  new ApiWorld(1).run(async (world) => {
    const { account, life } = world.account;
    const log: string[] = [];
    const note = (text: string) => () => void log.push(text);
    void life.change(undefined, () => world.sleep(500)).then(note('change'));
    const refused = life.change(undefined, () => world.sleep(500)).catch(note('refused'));
    const removed = world.js.removeAccount('A').then(note('removed'));
    const second = world.js.addAccount(account);
    const opened = recoverAccount(second).then(note('second opened'));
    // It goes before it could begin.
    const gone = world.js.removeAccount('A').then(note('second removed'));
    const third = recoverAccount(world.js.addAccount(account)).then(note('third'));
    await Promise.all([refused, removed, opened, gone, third]);
    assert.deepEqual(
      [...log.slice(0, 3), log.at(-1)],
      ['refused', 'change', 'removed', 'third'],
      log.join(', '),
    );
    assert.equal(second.life.isClosed, true);
    assert.equal(world.js.account('A')?.life.isComing, false);
  }));

test('JetStream closes after accounts that were turned off before', () =>
  new ApiWorld(2).run(async (world) => {
    let ended = false;
    void world.account.life
      .change(undefined, () => world.sleep(500))
      .then(() => {
        ended = true;
      });
    void world.js.removeAccount('A');
    await world.js.close();
    assert.equal(ended, true);
    assert.throws(() => world.js.addAccount(world.account.account), /being closed/);
  }));
