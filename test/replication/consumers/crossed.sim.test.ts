/**
 * Order per key, dead letters and strong reads, crossed with what else a stream or consumer can do or be. Each change comes
 * while messages are in workers' hands, are held behind their keys, and wait for a full target.
 */

import { test } from 'node:test';
import { sample } from '../../../src/base/test-support/sample.ts';
import type { Json } from '../harness/js-client.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { backUp, restore } from '../steps/meta-steps.ts';
import { CrossedModel, maxDeliver, type Workplace } from './crossed-model.ts';

const accounts = `accounts {
  A { jetstream: enabled, users: [{ user: a, password: a }]
      exports: [{ service: "$JS.API.>", response_type: stream }, { service: "$JS.ACK.>" }] }
  B { users: [{ user: b, password: b }]
      imports: [{ service: { account: A, subject: "$JS.API.>" }, to: "there.>" }, { service: { account: A, subject: "$JS.ACK.>" } }] }
  SYS { users: [{ user: sys, password: sys }] }
}
system_account: SYS`;

const own = (index: number): string =>
  `server_tags: [n${index + 1}], leafnodes { listen: "10.0.0.${index + 1}:7422" }`;

/** A further server without JetStream. */
async function beyond(cluster: SimJsCluster, config: string): Promise<Workplace> {
  const node = cluster.add();
  node.config = config;
  await node.start();
  await cluster.sleep(3000);
  return {
    client: cluster.client(node),
    api: config.includes('leafnodes') ? '$JS.hub.API' : '$JS.API',
  };
}

const places: Record<string, (cluster: SimJsCluster) => Workplace | Promise<Workplace>> = {
  'in the cluster': (cluster) => ({ client: cluster.client(cluster.node('n2')), api: '$JS.API' }),
  'behind an import': (cluster) => ({
    client: cluster.client(cluster.node('n2'), 'B'),
    api: 'there',
  }),
  'behind a leaf node': (cluster) =>
    beyond(
      cluster,
      `accounts { A { users: [{ user: a, password: a }] } }
      leafnodes { remotes: [{ url: "nats://a:a@10.0.0.2:7422", account: A }] }`,
    ),
  'behind a gateway': (cluster) =>
    beyond(
      cluster,
      `${accounts.replace('jetstream: enabled, ', '')}
      gateway { name: FAR, listen: "10.0.0.4:7222", gateways: [{ name: C, url: "nats://10.0.0.2:7222" }] }`,
    ),
};

class Scene {
  streamConfig: Json;
  consumerConfig: Json = {
    durable_name: 'work',
    ack_policy: 'explicit',
    ack_wait: 3600e9,
    max_deliver: maxDeliver,
    filter_subject: 'jobs.*.*',
    metadata: { 'tnatsd.order': 'tokens:2', 'tnatsd.dead_letter': 'all' },
  };
  readonly model: CrossedModel;

  constructor(model: CrossedModel, retention: string) {
    this.model = model;
    this.streamConfig = {
      name: 'JOBS',
      subjects: ['jobs.>'],
      retention,
      num_replicas: 3,
      allow_direct: true,
      allow_rollup_hdrs: true,
      allow_msg_ttl: true,
      metadata: { 'tnatsd.read_consistency': 'strong' },
    };
  }

  api(subject: string, body: Json = ''): Promise<Json> {
    return this.model.admin.api(subject, body);
  }

  async stream(changed: Json): Promise<void> {
    await this.api('STREAM.UPDATE.JOBS', Object.assign(this.streamConfig, changed));
    await this.model.cluster.sleep(15_000);
  }

  consumer(changed: Json): Promise<Json> {
    const { stream } = this.model;
    const config = Object.assign(this.consumerConfig, changed);
    return this.api(`CONSUMER.CREATE.${stream}.work`, { stream_name: stream, config });
  }

  /** These messages are about to leave the stream. */
  async remove(selects: Parameters<CrossedModel['drop']>[0]): Promise<void> {
    await this.model.forgetWaitingLetters(selects);
    this.model.drop(selects);
  }
}

interface Change {
  /** Only for this retention. */
  readonly only?: string;
  readonly before?: (scene: Scene) => unknown;
  readonly play: (scene: Scene) => Promise<unknown>;
}

const changes: Record<string, Change> = {
  'an update': { play: (scene) => scene.consumer({ ack_wait: 1800e9, max_ack_pending: 2 }) },
  'a narrower filter': {
    async play(scene) {
      const { model } = scene;
      // An interest stream removes what no filter matches, also when it was sent.
      if (scene.streamConfig.retention === 'interest')
        await scene.remove(({ subject }) => subject.endsWith('odd'));
      await scene.consumer({ filter_subject: 'jobs.*.even' });
      const isInHand = (sequence: number) => model.inHand.some((job) => job.sequence === sequence);
      model.drop(({ subject, sequence }) => subject.endsWith('odd') && !isInHand(sequence));
    },
  },
  'a reset': {
    only: 'limits',
    async play(scene) {
      await scene.model.forgetWaitingLetters(() => true);
      await scene.api('CONSUMER.RESET.JOBS.work', { seq: 1 });
      scene.model.reset();
    },
  },
  'a pause': {
    async play(scene) {
      const { cluster } = scene.model;
      const pause_until = new Date(cluster.platform.clock.nowMs() + 5000).toISOString();
      await scene.api('CONSUMER.PAUSE.JOBS.work', { pause_until });
    },
  },
  'a change of leaders': {
    async play(scene) {
      await scene.api('CONSUMER.LEADER.STEPDOWN.JOBS.work');
      await scene.api('STREAM.LEADER.STEPDOWN.JOBS');
      await scene.model.cluster.sleep(1000);
    },
  },
  'scaling down and up': {
    async play(scene) {
      await scene.stream({ num_replicas: 1 });
      await scene.stream({ num_replicas: 3 });
    },
  },
  'a move': {
    before: ({ streamConfig }) =>
      Object.assign(streamConfig, { num_replicas: 1, placement: { tags: ['n1'] } }),
    play: (scene) => scene.stream({ placement: { tags: ['n3'] } }),
  },
  'a backup and restore': {
    async play(scene) {
      const { cluster, admin } = scene.model;
      const backup = await backUp(cluster, admin, 'JOBS');
      await scene.api('STREAM.DELETE.JOBS');
      await restore(cluster, admin, backup);
      await cluster.sleep(5000);
    },
  },
  'a purge': {
    async play(scene) {
      await scene.remove(({ sequence }) => sequence < 9);
      await scene.api('STREAM.PURGE.JOBS', { seq: 9 });
    },
  },
  'a purge of one subject': {
    async play(scene) {
      await scene.remove(({ subject }) => subject === 'jobs.b.odd');
      await scene.api('STREAM.PURGE.JOBS', { filter: 'jobs.b.odd' });
    },
  },
  'a rollup': {
    async play(scene) {
      const { model } = scene;
      const { subject } = model.messages.at(-6)!;
      await scene.remove((one) => one.subject === subject);
      await model.publish(1, { headers: { 'Nats-Rollup': 'sub' } });
    },
  },
  'the end of a TTL': {
    async play(scene) {
      const { model } = scene;
      const { length } = model.messages;
      await model.publish(3, { headers: { 'Nats-TTL': '2s' } });
      await model.fetch();
      await model.cluster.sleep(4000);
      model.drop(({ sequence }) => sequence > length);
    },
  },
  'a pinned client that is unpinned': {
    before(scene) {
      Object.assign(scene.consumerConfig, {
        priority_policy: 'pinned_client',
        priority_groups: ['g'],
        priority_timeout: 1e8,
      });
      scene.model.pullOptions = { group: 'g' };
    },
    play: (scene) => scene.api('CONSUMER.UNPIN.JOBS.work', { group: 'g' }),
  },
  'a new leader of a mirror': {
    only: 'limits',
    before: (scene) => (scene.model.stream = 'COPY'),
    async play(scene) {
      await scene.api('STREAM.LEADER.STEPDOWN.COPY');
      await scene.model.cluster.sleep(5000);
    },
  },
};

async function play(change: Change, place: string, retention: string, seed: number): Promise<void> {
  const gateway = (index: number) =>
    place.includes('gateway') ? `\ngateway { name: C, listen: "10.0.0.${index + 1}:7222" }` : '';
  const cluster = await SimJsCluster.start({
    seed,
    accounts,
    cluster: 'pool_size: 1',
    jetstream: 'domain: hub',
    own: (index) => own(index) + gateway(index),
  });
  const admin = cluster.client();
  const model = new CrossedModel(cluster, admin, await places[place]!(cluster));
  const scene = new Scene(model, retention);
  change.before?.(scene);
  const target = { name: 'DLQ', subjects: ['_DLQ.>'], num_replicas: 3, discard: 'new' };
  await admin.api('STREAM.CREATE.JOBS', scene.streamConfig);
  await admin.api('STREAM.CREATE.DLQ', { ...target, max_msgs: 1 });
  await admin.store('_DLQ.filler');
  if (model.stream === 'COPY')
    await admin.api('STREAM.CREATE.COPY', {
      name: 'COPY',
      num_replicas: 3,
      mirror: { name: 'JOBS' },
    });
  await scene.consumer({});
  await model.publish(18);
  await cluster.sleep(1000);
  await model.fetch();
  await model.answer(2);
  await model.fetch();

  await change.play(scene);

  await admin.api('STREAM.UPDATE.DLQ', target);
  await model.publish(3);
  if (scene.consumerConfig.filter_subject.endsWith('even'))
    model.drop(({ sequence, subject }) => sequence > 18 && subject.endsWith('odd'));
  if (retention !== 'interest') await model.assertLastIsRead();
  await model.drain();
}

// Each change meets each retention, and each place over the retentions and changes in turn.
const rows = Object.entries(changes).flatMap(([name, change], index) => {
  const retentions: string[] = change.only
    ? Array(3).fill(change.only)
    : ['limits', 'workqueue', 'interest'];
  return retentions.map((retention, at) => {
    const place = Object.keys(places)[(index + at) % 4]!;
    const title = `${name}: ${retention}, workers ${place}`;
    return { title, name, change, retention, place, seed: 3 * index + at + 1 };
  });
});
const played = sample(rows, {
  oneIn: 8,
  nameOf: ({ title }) => title,
  areasOf: ({ name, retention, place }) => [name, retention, place],
});
for (const { title, change, place, retention, seed } of played)
  test(title, () => play(change, place, retention, seed));
