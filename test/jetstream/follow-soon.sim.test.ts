import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InternalClient } from '../../src/deliver/internal-client.ts';
import { AccountsWorld } from './accounts-world.ts';

/* How soon a mirror and a source follow an origin that comes late, goes, or is another one, and how often they ask meanwhile. */

const exports = '{ service: "$JS.API.>", response_type: stream }, { stream: "D.>" }';
const accounts = [
  `A enabled, exports: [ ${exports} ]`,
  `B enabled, imports: [ { service: { account: A, subject: "$JS.API.>" }, to: "A.API.>" }, { stream: { account: A, subject: "D.>" } } ]`,
];
const external = { api: 'A.API', deliver: 'D' };
const soonMs = 4000;
const hourMs = 3_600_000;

class FollowWorld extends AccountsWorld {
  /** Makes a mirror and a source of O: in A, and in B by its imports. */
  async follow(): Promise<void> {
    for (const [account, more] of [
      ['A', {}],
      ['B', { external }],
    ] as const) {
      const origin = { name: 'O', ...more };
      for (const [name, config] of [
        ['M', { mirror: origin }],
        ['S', { sources: [origin] }],
      ] as const) {
        const told = await this.ask(account, `STREAM.CREATE.${name}`, { name, ...config });
        assert.equal(told.error, undefined, JSON.stringify(told));
      }
    }
  }

  /** All of them have so many messages before long. */
  async have(mirrored: number, sourced = mirrored): Promise<void> {
    let found: (number | undefined)[] = [];
    for (let ms = 0; ms < soonMs; ms += 100) {
      found = [];
      for (const account of ['A', 'B']) {
        for (const name of ['M', 'S']) {
          found.push((await this.ask(account, `STREAM.INFO.${name}`)).state?.messages);
        }
      }
      if (found.join() === [mirrored, sourced, mirrored, sourced].join()) return;
      await this.sleep(100);
    }
    assert.deepEqual(found, [mirrored, sourced, mirrored, sourced]);
  }

  async put(): Promise<void> {
    assert.ok((await this.ask('A', 'o', 'x')).seq! > 0);
  }
}

test('they follow soon after a start, however long their origin takes to be there', () =>
  new FollowWorld(1).run(async (world) => {
    await world.start(accounts);
    await world.create('A', 'O');
    await world.follow();
    await world.put();
    await world.have(1);
    world.slowness = (path) => (path.includes('/A/') ? 800 : 0);
    await world.restart(accounts);
    world.slowness = () => 0;
    await world.put();
    await world.have(2);
  }));

test('an origin that is made hours later is followed at once, and was not asked for all the time', () =>
  new FollowWorld(2).run(async (world) => {
    await world.start(accounts);
    const { server } = world.server.program;
    const witness = new InternalClient(server.deliverer, server.accounts.get('A')!);
    let asked = 0;
    witness.subscribe('$JS.API.CONSUMER.CREATE.>', () => {
      asked++;
    });
    await world.follow();
    await world.sleep(3 * hourMs);
    // Of four streams, no more than once a minute each.
    assert.ok(asked > 0 && asked <= 4 * 3 * 60, `${asked} requests`);
    await world.create('A', 'O');
    await world.put();
    await world.have(1);
  }));

test('an origin that is deleted and made again is followed at once', () =>
  new FollowWorld(3).run(async (world) => {
    await world.start(accounts);
    await world.create('A', 'O');
    await world.follow();
    await world.put();
    await world.have(1);
    await world.ask('A', 'STREAM.DELETE.O');
    await world.create('A', 'O');
    for (let i = 0; i < 3; i++) await world.put();
    // A mirror does not mix the two histories, and a source takes everything of the new one.
    await world.have(1, 4);
  }));
