import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eachSeed } from '../../src/base/test-support/seeds.ts';
import { SimRandom } from '../../src/platform/sim/sim-random.ts';
import { AccountsWorld, type Told } from './accounts-world.ts';

/*
 * Accounts come, change and go by reloads and, between them, by themselves, while the owner of each stream makes, changes, fills and deletes it, on a disk
 * that is slow and fails. Whatever lies between: every request is answered, once; who asks for a stream is told about the one that is there; and
 * in the end each stream has exactly what was acknowledged.
 */

const accounts = ['A', 'B'];
const names = ['S', 'T'];

/** One stream, as somebody knows it who alone uses it. Errors have changed nothing. */
class Owner {
  private readonly world: AccountsWorld;
  private readonly random: SimRandom;
  private readonly account: string;
  private readonly name: string;
  private exists = false;
  private description = '';
  private readonly messages = new Map<number, string>();
  private last = 0;
  done = 0;

  constructor(world: AccountsWorld, random: SimRandom, account: string, name: string) {
    this.world = world;
    this.random = random;
    this.account = account;
    this.name = name;
  }

  private get config(): object {
    const { name, description } = this;
    return { name, subjects: [name.toLowerCase()], description };
  }

  private ask(api: string, body: object | string = ''): Promise<Told> {
    return this.world.ask(this.account, api, body);
  }

  async step(): Promise<void> {
    const lot = this.random.below(12);
    if (lot < 3) await this.create();
    else if (lot < 9) await this.publish();
    else if (lot < 10) await this.update();
    else if (lot < 11) await this.look(await this.ask(`STREAM.INFO.${this.name}`));
    else await this.remove();
    await this.world.sleep(this.random.below(8));
  }

  private async create(): Promise<void> {
    const told = await this.ask(`STREAM.CREATE.${this.name}`, this.config);
    if (told.did_create !== true) return;
    if (this.exists) this.look(told);
    else {
      this.exists = true;
      this.done++;
      assert.equal(told.state?.messages, 0, `${this.label} is not new`);
    }
  }

  private async publish(): Promise<void> {
    const texts = Array.from({ length: 1 + this.random.below(4) }, (_, i) => `${this.last}.${i}`);
    const answers = texts.map((text) => this.ask(this.name.toLowerCase(), text));
    for (const [i, answer] of answers.entries()) {
      const { seq, error } = await answer;
      if (seq === undefined || error !== undefined) continue;
      assert.ok(this.exists, `${this.label} acknowledges and is not there`);
      assert.ok(!this.messages.has(seq), `${this.label} gave ${seq} twice`);
      this.messages.set(seq, texts[i] as string);
      this.last = Math.max(this.last, seq);
      this.done++;
    }
  }

  private async update(): Promise<void> {
    const description = `change ${this.random.below(1000)}`;
    const told = await this.ask(`STREAM.UPDATE.${this.name}`, { ...this.config, description });
    if (told.config === undefined) return;
    this.description = description;
    this.look(told);
  }

  private async remove(): Promise<void> {
    const { success } = await this.ask(`STREAM.DELETE.${this.name}`);
    if (success !== true) return;
    assert.ok(this.exists, `${this.label} was deleted and was not there`);
    this.exists = false;
    this.description = '';
    this.messages.clear();
  }

  private get label(): string {
    return `${this.account} > ${this.name}`;
  }

  private look({ config, state, error }: Told): void {
    if (error?.err_code === 10059) assert.ok(!this.exists, `${this.label} is not found`);
    if (state === undefined) return;
    assert.ok(this.exists, `${this.label} is there`);
    assert.equal(state.messages, this.messages.size, `messages of ${this.label}`);
    assert.equal(config?.['description'] ?? '', this.description);
  }

  /** Its account has JetStream, and nothing fails any more. */
  async check(): Promise<void> {
    const told = await this.ask(`STREAM.INFO.${this.name}`);
    assert.equal(told.error?.err_code, this.exists ? undefined : 10059, this.label);
    this.look(told);
    for (const [seq, text] of this.messages) {
      const { message } = await this.ask(`STREAM.MSG.GET.${this.name}`, { seq });
      assert.equal(Buffer.from(message?.data ?? '', 'base64').toString(), text, this.label);
    }
  }
}

/** Returns how many streams were made and messages acknowledged. */
async function play(seed: number, fails: boolean): Promise<number> {
  const world = new AccountsWorld(seed);
  const random = new SimRandom(seed).fork('play');
  return await world.run(async () => {
    const { disk } = world.platform;
    await world.start(accounts);
    let busy = true;
    const owners = accounts.flatMap((account) =>
      names.map((name) => new Owner(world, random, account, name)),
    );
    const working = owners.map(async (owner) => {
      while (busy) await owner.step();
    });
    const reloads: Promise<void>[] = [];
    for (let i = 0; i < 14; i++) {
      const left = accounts.flatMap((name) => {
        const lot = random.below(6);
        return lot < 3 ? [name] : lot < 5 ? [`${name} off`] : [];
      });
      reloads.push(world.reload(left, random.below(8) > 0));
      disk.latencyMs = random.chance(0.3) ? 20 : 1;
      const slow = random.chance(0.3) ? `/${accounts[random.below(2)]}/` : '';
      world.slowness = (path) => (slow !== '' && path.includes(slow) ? 7 : 0);
      if (fails && random.chance(0.5)) {
        const operation = (['write', 'sync'] as const)[random.below(2)]!;
        disk.clearFaults();
        disk.fail(operation, 'EIO', { path: '.journal', skip: random.below(20) });
      }
      for (const name of accounts) {
        if (random.chance(0.5)) continue;
        const times = random.below(4);
        for (let n = 0; n < times; n++) {
          reloads.push(world.change(name, random.chance(0.6)));
          if (random.chance(0.5)) await world.sleep(random.below(12));
        }
      }
      // Sometimes the next one comes before this one is through.
      await (random.chance(0.5) ? reloads.at(-1) : world.sleep(random.below(60)));
    }
    await Promise.all(reloads);
    busy = false;
    await Promise.all(working);
    disk.clearFaults();
    disk.latencyMs = 1;
    world.slowness = () => 0;
    await world.sleep(1000);
    // A reload without a difference would leave them as they were changed since.
    await world.reload([]);
    await world.reload(accounts);
    for (const owner of owners) await owner.check();
    if (random.chance(0.5)) await world.restart(accounts);
    else await world.crash(accounts);
    for (const owner of owners) await owner.check();
    assert.deepEqual(world.doubled, []);
    return owners.reduce((sum, { done }) => sum + done, 0);
  });
}

for (const fails of [false, true]) {
  test(`every acknowledged message is there, on a disk that ${fails ? 'fails' : 'is slow'}`, async () => {
    const played = await eachSeed(8, (seed) => play(seed, fails));
    assert.ok(played.reduce((sum, done) => sum + done) > 200);
  });
}
