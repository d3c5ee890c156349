import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AccountsWorld, type Told } from './accounts-world.ts';

/* Streams of account B that get what they store over imports from A. */

const exports = [
  '{ service: "$JS.API.CONSUMER.>", response_type: stream }',
  '{ service: "$JS.FC.>" }',
  '{ stream: "D.>" }',
  '{ stream: "ev.>" }',
];
const exporter = `A enabled, exports: [ ${exports.join(', ')} ]`;
const api = [
  '{ service: { account: A, subject: "$JS.API.CONSUMER.>" }, to: "A.API.CONSUMER.>" }',
  '{ service: { account: A, subject: "$JS.FC.>" } }',
];
const deliveries = '{ stream: { account: A, subject: "D.>" } }';
const events = '{ stream: { account: A, subject: "ev.>" }, to: "in.ev.>" }';
const importer = (...imports: string[]): string => `B enabled, imports: [ ${imports.join(', ')} ]`;

const external = { api: 'A.API', deliver: 'D.M' };
const bucket = { discard: 'new', max_msgs_per_subject: 5, allow_rollup_hdrs: true };

class ImportsWorld extends AccountsWorld {
  /** Publishes in A, where a stream takes it. */
  async put(...subjects: readonly string[]): Promise<void> {
    for (const subject of subjects) assert.ok((await this.ask('A', subject, 'x')).seq! > 0);
  }

  /** Publishes without an answer: who stores it in another account does not reach the publisher. */
  say(account: string, subject: string): void {
    const { server } = this.server.program;
    server.deliverer.publish(server.accounts.get(account)!, subject, '', Buffer.from('x'));
  }

  async make(account: string, name: string, config: object): Promise<void> {
    const told = await this.ask(account, `STREAM.CREATE.${name}`, { name, ...config });
    assert.equal(told.error, undefined, JSON.stringify(told));
  }

  async until(streams: readonly string[], messages: number, withinMs: number): Promise<void> {
    let found: Told[] = [];
    for (let ms = 0; ms < withinMs; ms += 100) {
      found = await Promise.all(streams.map((name) => this.ask('B', `STREAM.INFO.${name}`)));
      if (found.every(({ state }) => state?.messages === messages)) return;
      await this.sleep(100);
    }
    assert.deepEqual(
      found.map(({ state }) => state?.messages),
      streams.map(() => messages),
    );
  }
}

test('mirrors and sources read through an imported API, and follow its coming and going', () =>
  new ImportsWorld(1).run(async (world) => {
    await world.start([exporter, importer(...api, deliveries)]);
    await world.make('A', 'M', { subjects: ['m.>'] });
    await world.make('A', 'KV_X', { subjects: ['$KV.X.>'], ...bucket });
    await world.make('A', 'OBJ_Y', { subjects: ['$O.Y.C.>', '$O.Y.M.>'], ...bucket });
    const all = ['MIRROR', 'SOURCED', 'KV_X', 'OBJ_Y'];
    const put = (key: string) => world.put(`m.${key}`, `$KV.X.${key}`, `$O.Y.M.${key}`);
    await put('1');
    await world.make('B', 'MIRROR', { mirror: { name: 'M', external } });
    await world.make('B', 'SOURCED', { sources: [{ name: 'M', external }] });
    await world.make('B', 'KV_X', { mirror: { name: 'KV_X', external } });
    await world.make('B', 'OBJ_Y', { mirror: { name: 'OBJ_Y', external } });
    await world.until(all, 1, 2000);
    await put('2');
    await world.until(all, 2, 500);
    await world.reload([exporter, importer()]);
    await put('3');
    await world.sleep(30_000);
    await world.until(all, 2, 500);
    const { mirror } = await world.ask('B', 'STREAM.INFO.MIRROR');
    assert.match(mirror?.error?.description ?? '', /no responders on A\.API\.CONSUMER\.CREATE\.M/);
    await world.reload([exporter, importer(...api, deliveries)]);
    await world.until(all, 3, 3000);
  }));

test('where answers to flow control do not reach the origin a mirror goes on, slowly, and says so', () =>
  new ImportsWorld(3).run(async (world) => {
    await world.start([exporter, importer(api[0]!, deliveries)]);
    await world.make('A', 'M', { subjects: ['m'], storage: 'memory' });
    const large = 'x'.repeat(200_000);
    for (let i = 0; i < 40; i++) assert.ok((await world.ask('A', 'm', large)).seq! > 0);
    await world.make('B', 'MIRROR', { mirror: { name: 'M', external } });
    await world.until(['MIRROR'], 40, 60_000);
    assert.equal((await world.ask('B', 'STREAM.INFO.MIRROR')).mirror?.error?.err_code, 10_228);
    await world.reload([exporter, importer(...api, deliveries)]);
    for (let i = 0; i < 20; i++) assert.ok((await world.ask('A', 'm', large)).seq! > 0);
    await world.until(['MIRROR'], 60, 5000);
    assert.equal((await world.ask('B', 'STREAM.INFO.MIRROR')).mirror?.error, undefined);
  }));

test('a stream stores what another account exports, under the subject that it has here', () =>
  new ImportsWorld(2).run(async (world) => {
    await world.start([exporter, importer()]);
    await world.make('B', 'EVENTS', { subjects: ['in.ev.>'] });
    world.say('A', 'ev.0');
    await world.reload([exporter, importer(events)]);
    world.say('A', 'ev.1');
    await world.until(['EVENTS'], 1, 500);
    const { message } = await world.ask('B', 'STREAM.MSG.GET.EVENTS', { seq: 1 });
    assert.equal(message?.subject, 'in.ev.1');
    await world.reload([exporter, importer()]);
    world.say('A', 'ev.2');
    await world.sleep(500);
    await world.until(['EVENTS'], 1, 500);
  }));
