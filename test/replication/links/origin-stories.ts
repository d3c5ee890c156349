/** The origin O gets another history while its mirror M and its source C are in another domain. For simulated and real servers. */
import assert from 'node:assert/strict';
import type { JsClient } from '../harness/js-client.ts';
import type { JsCluster, JsNode } from '../harness/js-cluster.ts';
import { backUp, restore } from '../steps/meta-steps.ts';
import { create, messagesOf } from '../steps/stream-works.ts';

export interface OriginGround {
  /** Its last server has the origin, and the others have the copies. */
  readonly cluster: JsCluster;
  /** `host:port`, where the origin's server is to accept leaf nodes. */
  readonly leafAddress: string;
  /** Copies the store of the origin's server, which is down. Returns what puts the copy back. */
  saveStore(): () => Promise<void>;
  findingsOf(node: JsNode): Promise<{ kind: string; stream?: string | undefined }[]>;
}

export class OriginWorld {
  readonly ground: OriginGround;
  readonly hub: JsNode;
  readonly leaves: JsNode[];

  constructor(ground: OriginGround) {
    const { cluster, leafAddress } = ground;
    this.ground = ground;
    this.hub = cluster.nodes.at(-1)!;
    this.leaves = cluster.others(this.hub);
    for (const node of cluster.nodes) {
      const isHub = node === this.hub;
      if (isHub || this.leaves.length === 1)
        node.config = node.config.replace(/^cluster \{[^}]*\}/m, '');
      node.config = node.config
        .replace(/^(routes: .*),"[^"]*"\]/m, '$1]')
        .replace(/^jetstream \{/m, `$&\ndomain: ${isHub ? 'hub' : 'leaf'}`);
      node.config += isHub
        ? `leafnodes { listen: "${leafAddress}" }\n`
        : `leafnodes { remotes: [{ url: "nats://a:a@${leafAddress}", account: A }] }\n`;
    }
  }

  get origin(): JsClient {
    return this.ground.cluster.client(this.hub);
  }

  get copies(): JsClient {
    return this.ground.cluster.client(this.leaves[0]);
  }

  async begin(origin: object = {}, link: object = {}): Promise<void> {
    const { cluster } = this.ground;
    await cluster.startAll();
    await create(this.origin, 'O', { num_replicas: 1, ...origin });
    const from = { name: 'O', external: { api: '$JS.hub.API' }, ...link };
    for (const [name, more] of Object.entries({ M: { mirror: from }, C: { sources: [from] } })) {
      const config = { name, num_replicas: this.leaves.length, ...more };
      const { copies } = this;
      await cluster.until(
        name,
        async () => (await copies.tryApi(`STREAM.CREATE.${name}`, config))?.config,
      );
    }
    await cluster.sleep(3000);
  }

  /** Each letter is a message. */
  async publish(letters: string): Promise<void> {
    const { origin } = this;
    for (const letter of letters) await origin.store(`O.${letter}`, letter);
  }

  /** The servers of the copies crash, and return afterwards. */
  async unseen(change: () => Promise<unknown>): Promise<void> {
    await Promise.all(this.leaves.map((node) => node.kill()));
    await change();
    await this.ground.cluster.startAll();
  }

  /** Resolves with what brings the origin back to this moment. */
  async remember(how: 'backup' | 'files'): Promise<() => Promise<void>> {
    const { cluster } = this.ground;
    if (how === 'backup') {
      const backup = await backUp(cluster, this.origin, 'O');
      return async () => {
        await this.origin.api('STREAM.DELETE.O');
        assert.ifError((await restore(cluster, this.origin, backup)).error);
      };
    }
    await this.hub.stop();
    const putBack = this.ground.saveStore();
    await this.hub.start();
    return async () => {
      await this.hub.stop();
      await putBack();
      await this.hub.start();
    };
  }

  /** Waits for these messages and findings. */
  async expect(mirror: string, source: string, findings: string[] = []): Promise<void> {
    const { cluster } = this.ground;
    const { copies } = this;
    const wanted = JSON.stringify([mirror, source, findings]);
    const lettersOf = (name: string): Promise<string> =>
      messagesOf(copies, name).then((all) => all.map(({ data }) => atob(data)).join(''), String);
    let seen = '';
    for (let tries = 0; tries < 120 && seen !== wanted; tries++) {
      await cluster.sleep(500);
      seen = JSON.stringify([await lettersOf('M'), await lettersOf('C'), await this.findings()]);
    }
    assert.equal(seen, wanted);
  }

  private async findings(): Promise<string[]> {
    const found = new Set<string>();
    for (const node of this.leaves) {
      for (const { kind, stream } of await this.ground.findingsOf(node))
        if (/^(mirror|origin)_/.test(kind)) found.add(`${stream} ${kind}`);
    }
    return [...found].sort();
  }
}

export const bothChanged = ['C origin_changed', 'M origin_changed'];

async function goesBackAndGrows(world: OriginWorld, how: 'backup' | 'files', origin = {}) {
  await world.begin(origin);
  await world.publish('abc');
  await world.expect('abc', 'abc');
  const goBack = await world.remember(how);
  await world.publish('de');
  await world.expect('abcde', 'abcde');
  await world.unseen(() => goBack().then(() => world.publish('wxyz')));
  await world.expect('abcde', 'abcdewxyz', bothChanged);
}

export const originStories: Record<string, (world: OriginWorld) => Promise<void>> = {
  async 'an origin that is restored whole is followed without duplicates'(world) {
    await world.begin();
    await world.publish('abc');
    await world.expect('abc', 'abc');
    await world.unseen(await world.remember('backup'));
    await world.publish('d');
    await world.expect('abcd', 'abcd');
  },
  'an origin is restored from an older backup, and grows past the copies': (world) =>
    goesBackAndGrows(world, 'backup'),
  'the files of an origin are rolled back, and it grows past the copies': (world) =>
    goesBackAndGrows(world, 'files'),
  'an interest stream is rolled back together with its consumers': (world) =>
    goesBackAndGrows(world, 'files', { retention: 'interest' }),
  async 'an origin is wiped and created again, and grows past the copies'(world) {
    await world.begin();
    await world.publish('ab');
    await world.expect('ab', 'ab');
    await world.unseen(async () => {
      await world.hub.wipe();
      await world.hub.start();
      await create(world.origin, 'O', { num_replicas: 1 });
      await world.publish('abc');
    });
    await world.expect('ab', 'ababc', ['M origin_changed']);
  },
  async 'copies are ahead of an older origin until the whole one is restored'(world) {
    await world.begin();
    await world.publish('ab');
    const older = await world.remember('backup');
    await world.publish('cd');
    const whole = await world.remember('backup');
    await world.expect('abcd', 'abcd');
    await older();
    await world.expect('abcd', 'abcd', ['C mirror_ahead', 'M mirror_ahead']);
    await whole();
    await world.publish('e');
    await world.expect('abcde', 'abcde');
  },
  async 'an origin that has only removed the last copied message has the same history'(world) {
    await world.begin();
    await world.publish('abc');
    await world.expect('abc', 'abc');
    await world.unseen(() => world.origin.api('STREAM.MSG.DELETE.O', { seq: 3 }));
    await world.ground.cluster.sleep(5000);
    await world.expect('abc', 'abc');
    await world.publish('d');
    await world.expect('abcd', 'abcd');
    await world.unseen(() => world.origin.api('STREAM.PURGE.O').then(() => world.publish('e')));
    await world.expect('abcde', 'abcde');
  },
};
