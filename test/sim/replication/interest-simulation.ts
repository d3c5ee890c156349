/**
 * An interest stream whose consumers come, change and go, while links are cut in one direction, leaders change, servers crash and
 * another stream is updated. After each round the faults end and every consumer takes all that it can get. Then none may lack a
 * message that it is owed (interest-model.ts), and no replica may have a message left.
 *
 * Rounds are short, because a later change of a consumer would sweep away what an earlier fault has left.
 */
import { holdLimits } from '../../../src/cluster/holds/hold.ts';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { SimRandom } from '../../../src/platform/sim/sim-random.ts';
import type { JsClient } from '../../replication/harness/js-client.ts';
import { SimJsCluster } from '../../replication/harness/sim-js-cluster.ts';
import type { SimJsNode } from '../../replication/harness/sim-js-node.ts';
import { InterestModel, type ModelConsumer } from './interest-model.ts';

export interface InterestResult {
  /** What was wanted and did not arrive. */
  readonly lost: readonly string[];
  /** Replicas that keep what nobody wants. */
  readonly kept: readonly string[];
  readonly story: readonly string[];
  readonly acknowledged: number;
}

const subjects = ['S.a', 'S.b', 'S.c', 'S.d'];
const rounds = 8;
const consumersMax = 3;
const drainMsMax = 30_000;
const briefly = { timeoutMs: 1500 };
const seconds = 1e9;

const streamOn = (node: SimJsNode) => node.jetstream?.accounts.get('A')?.streams.get('S');

class InterestSimulation {
  private readonly cluster: SimJsCluster;
  private readonly random: SimRandom;
  private readonly model = new InterestModel();
  private readonly story: string[] = [];
  private readonly clients = new Map<string, JsClient>();
  private updates = 0;
  private unanswered = 0;

  constructor(cluster: SimJsCluster, random: SimRandom) {
    this.cluster = cluster;
    this.random = random;
  }

  async play(): Promise<InterestResult> {
    const { model, random, story } = this;
    const num_replicas = random.pick([3, 3, 3, 3, 1]);
    const config = { name: 'S', subjects, retention: 'interest', num_replicas };
    await this.client().api('STREAM.CREATE.S', config);
    await this.client().api('STREAM.CREATE.OTHER', { name: 'OTHER', num_replicas: 3 });
    for (let round = 0; round < rounds; round++) {
      for (let left = 1 + random.below(3); left > 0; left--) await this.playScene();
      await this.settle();
      await this.drain();
      if (model.missing.length > 0 || this.kept.length > 0) break;
    }
    return { lost: model.missing, kept: this.kept, story, acknowledged: model.sequences.size };
  }

  private async playScene(): Promise<void> {
    const { cluster, random } = this;
    const deaf = random.chance(0.6) ? this.cutOneWay() : undefined;
    const reading = random.chance(0.5) ? this.consume(300) : undefined;
    const sending = random.chance(0.5) ? this.publish() : undefined;
    if (random.chance(0.7)) await this.changeConsumer();
    else this.updateOtherStream();
    if (random.chance(0.4)) await this.changeLeader(deaf ?? random.pick(cluster.nodes));
    await Promise.all([sending, reading, this.publish()]);
    if (random.chance(0.3)) await this.changeLeader(random.pick(cluster.nodes));
    if (random.chance(0.5)) await this.consume(100);
    await cluster.sleep(random.pick([0, 20, 300, 3000]));
    if (random.chance(0.6)) this.heal();
  }

  // ---- clients ----

  private client(node = this.random.pick(this.cluster.running), account = 'A'): JsClient {
    const key = `${node.name} ${account}`;
    if (this.clients.get(key)?.isClosed !== false)
      this.clients.set(key, this.cluster.client(node, account));
    return this.clients.get(key)!;
  }

  /** Messages a fraction of a commit apart, so that some are always proposed and not stored. */
  private async publish(): Promise<void> {
    const { cluster, model, random } = this;
    const client = this.client();
    const send = async (subject: string): Promise<void> => {
      const id = model.onSent(subject);
      const response = await client.ask(subject, String(id), briefly);
      if (response?.seq > 0) model.sequences.set(id, response.seq);
    };
    for (let left = 4 + random.below(16); left > 0; left--) {
      void send(random.pick(subjects));
      await cluster.sleep(random.fraction() * 2);
    }
  }

  private async consume(expiresMs: number): Promise<void> {
    const take = async (consumer: ModelConsumer): Promise<void> => {
      const client = this.client();
      const stop = client.subscribe(`${client.peer.name}.${consumer.name}`, (message) => {
        if (message.reply === '') return;
        consumer.onDelivered(Number(message.payload.toString()));
        client.publish(message.reply, '+ACK');
      });
      const next = `$JS.API.CONSUMER.MSG.NEXT.S.${consumer.name}`;
      const body = { batch: 200, expires: expiresMs * 1e6 };
      client.publish(next, body, {}, `${client.peer.name}.${consumer.name}`);
      await this.cluster.sleep(expiresMs + 50);
      stop();
    };
    await Promise.all(this.model.consumers.filter(({ asked }) => asked !== undefined).map(take));
  }

  private async changeConsumer(): Promise<void> {
    const { model, random } = this;
    const living = model.consumers.filter(({ asked }) => asked !== undefined);
    const isNew = living.length === 0 || (living.length < consumersMax && random.chance(0.3));
    const consumer = isNew ? model.addConsumer() : random.pick(living);
    if (!consumer.hasOpenRequest) {
      const filters = [...new Set([random.pick(subjects), random.pick(subjects)])];
      consumer.onAsked(!isNew && random.chance(0.2) ? undefined : filters);
    }
    // A client that gets no answer asks again.
    if (!(await this.request(consumer)) && random.chance(0.5)) await this.request(consumer);
  }

  /** Every third consumer is ephemeral, and every second one is for new messages. */
  private async request(consumer: ModelConsumer): Promise<boolean> {
    const { name, asked } = consumer;
    const number = Number(name.slice(1));
    const config = {
      name,
      durable_name: number % 3 === 0 ? undefined : name,
      deliver_policy: number % 2 === 0 ? 'new' : 'all',
      filter_subjects: asked,
      ack_policy: 'explicit',
      ack_wait: 2 * seconds,
      inactive_threshold: 3600 * seconds,
    };
    const response = await (asked === undefined
      ? this.client().tryApi(`CONSUMER.DELETE.S.${name}`, '', briefly)
      : this.client().tryApi(`CONSUMER.CREATE.S.${name}`, { stream_name: 'S', config }, briefly));
    const isGone = asked === undefined && response?.error?.code === 404;
    const isConfirmed = isGone || (response !== undefined && response.error === undefined);
    if (isConfirmed) consumer.onConfirmed();
    else consumer.hasOpenRequest = true;
    if (response === undefined) this.unanswered++;
    this.tell(`${name} is to have ${asked?.join(' ') ?? 'ended'}: ${isConfirmed ? 'yes' : 'open'}`);
    return isConfirmed;
  }

  private updateOtherStream(): void {
    const config = { name: 'OTHER', num_replicas: 3, description: String(++this.updates) };
    this.tell('the other stream is updated');
    void this.client().tryApi('STREAM.UPDATE.OTHER', config, briefly);
  }

  // ---- faults ----

  /** Returns the server that does not hear another one, which mostly is the meta leader. */
  private cutOneWay(): SimJsNode {
    const { cluster, random } = this;
    const metaLeader = cluster.nodes.find((node) => clusterOf(node.jetstream)?.meta.leads);
    const from = metaLeader && random.chance(0.8) ? metaLeader : random.pick(cluster.nodes);
    const to = random.pick(cluster.others(from));
    cluster.block(from, to);
    this.tell(`${to.name} does not hear ${from.name}`);
    return to;
  }

  private async changeLeader(preferred: SimJsNode): Promise<void> {
    const { cluster, model, random } = this;
    const what = random.pick(['stream', 'stream', 'stream', 'consumer', 'meta', 'crash'] as const);
    const leader = cluster.nodes.find((node) => streamOn(node)?.leads);
    if (what === 'crash') {
      this.tell(`the stream's leader ${leader?.name} crashes`);
      leader?.powerCut();
      return cluster.startAll();
    }
    const subject = {
      stream: 'STREAM.LEADER.STEPDOWN.S',
      consumer: `CONSUMER.LEADER.STEPDOWN.S.${model.consumers.at(-1)?.name}`,
      meta: 'META.LEADER.STEPDOWN',
    }[what];
    this.tell(`${subject} to ${preferred.name}`);
    const client = this.client(leader, what === 'meta' ? 'SYS' : 'A');
    await client.tryApi(subject, { placement: { preferred: preferred.name } }, { timeoutMs: 100 });
    await cluster.sleep(random.pick([0, 30]));
  }

  private heal(): void {
    this.cluster.heal();
    this.tell('all links work');
  }

  // ---- the end of a round ----

  private async settle(): Promise<void> {
    const { cluster, model } = this;
    this.heal();
    await cluster.sleep(3000);
    await cluster.metaLeader();
    const { unanswered } = this;
    for (const consumer of model.consumers)
      await cluster.until(consumer.name, () => consumer.isConfirmed || this.request(consumer));
    // These clients give up sooner than a hold, so such a request may still wait on its server.
    if (this.unanswered > unanswered) await cluster.sleep(holdLimits.ms);
    model.onSettled();
  }

  private async drain(): Promise<void> {
    const { cluster, model } = this;
    const endMs = cluster.time.nowMs() + drainMsMax;
    while (model.missing.length + this.kept.length > 0 && cluster.time.nowMs() < endMs)
      await Promise.all([this.consume(500), cluster.sleep(500)]);
    this.tell('the round ends');
  }

  private get kept(): string[] {
    return this.cluster.nodes.flatMap((node) => {
      const state = streamOn(node)?.store.state();
      return state?.msgs ? [`${node.name} keeps ${state.msgs} from ${state.firstSequence} on`] : [];
    });
  }

  private tell(text: string): void {
    const { nodes, time } = this.cluster;
    const leader = nodes.find((node) => streamOn(node)?.leads);
    const end = leader ? `${leader.name} at ${streamOn(leader)?.store.tailSequence}` : 'no leader';
    this.story.push(`${time.nowMs().toFixed(1)} ms, ${end}: ${text}`);
  }
}

export async function simulateInterest(seed: number): Promise<InterestResult> {
  const random = new SimRandom(seed).fork('interest');
  const servers = random.pick([3, 3, 3, 4]);
  const cluster = new SimJsCluster({ seed, servers, cluster: 'pool_size: 1' });
  for (const node of cluster.nodes)
    node.costs = { readMs: 0, syncMs: random.pick([0, 0, 2, 10]), turnMs: 0 };
  await cluster.form();
  await cluster.ready();
  return new InterestSimulation(cluster, random).play();
}
