/**
 * What the API of streams confirmed holds after a power cut: streams made and removed, messages with ids, deletes, purges,
 * limits, work queues. Each actor does one thing after the other on a stream of its own and knows what must be
 * there; what was under way when the power went may be done or not, but not half.
 */
import assert from 'node:assert/strict';
import type { SimRandom } from '../../src/platform/sim/sim-random.ts';
import { beyondCheckpointMs, type Peer, SimWorld } from './sim-world.ts';

/** Bodies of the messages by sequence. `last` below 0: there is no such stream. */
interface State {
  readonly msgs: ReadonlyMap<number, string>;
  readonly last: number;
  /**
   * Removed by a limit, which leaves no mark on disk, as in nats-server: after a crash the limit is applied anew to
   * all that was not removed otherwise, and some of these may be back.
   */
  readonly limited?: ReadonlyMap<number, string>;
}

const maxMsgs = 6;
const noStream: State = { msgs: new Map(), last: -1 };
const emptyStream: State = { msgs: new Map(), last: 0 };

interface Operation {
  readonly name: string;
  readonly after: State;
  run(peer: Peer): Promise<string>;
}

class Actor {
  readonly name: string;
  readonly counts = new Map<string, number>();
  private readonly world: SimWorld;
  private readonly random: SimRandom;
  private readonly limited: boolean;
  private state: State = noStream;
  private underWay: Operation | undefined;
  /** Of the last message that was published: sent again, it is a duplicate. */
  private lastId: { readonly id: string; readonly sequence: number } | undefined;
  private number = 0;
  /** Publishes that were refused since the last one that was not: their sequences are not used again. */
  private refused = 0;

  constructor(world: SimWorld, name: string, limited: boolean) {
    this.world = world;
    this.name = name;
    this.limited = limited;
    this.random = world.parts.platform.random.fork(name);
  }

  /** Works until the server goes. With `faults` the disk may refuse: then nothing was done. */
  async work(peer: Peer, faults: boolean): Promise<void> {
    for (;;) {
      await this.world.resting;
      const operation = this.choose();
      this.underWay = operation;
      const answer = await operation.run(peer);
      if (answer.includes('"error"')) {
        assert.ok(faults, `${this.name}: ${operation.name}: ${answer}`);
        this.counts.set('refused', (this.counts.get('refused') ?? 0) + 1);
        // Of several steps some may be done.
        if (operation.name === 'create' || operation.name === 'delete') return;
        if (operation.name === 'publish') this.refused++;
        // An erasure that could not overwrite the content still promises that the message is gone.
        if (answer.includes('the message is deleted, but')) this.state = operation.after;
        this.underWay = undefined;
        continue;
      }
      this.state =
        operation.name === 'publish' ? this.moved(operation.after, answer) : operation.after;
      this.underWay = undefined;
      this.counts.set(operation.name, (this.counts.get(operation.name) ?? 0) + 1);
    }
  }

  /** The state after a publish, at the sequence that it got. */
  private moved(after: State, answer: string): State {
    const { seq } = JSON.parse(answer) as { seq: number };
    const ahead = seq - after.last;
    assert.ok(
      ahead >= 0 && ahead <= this.refused,
      `${this.name} stored at ${seq}, not ${after.last}`,
    );
    this.refused = 0;
    return withLastAt(after, seq);
  }

  private choose(): Operation {
    const { random, state } = this;
    if (state.last < 0) return this.create();
    const lot = random.below(20);
    if (lot === 0) return this.request('delete', `STREAM.DELETE.${this.name}`, '', noStream);
    if (lot === 1 && this.lastId !== undefined) return this.repeat(this.lastId);
    if (lot < 4) return this.purge();
    if (lot < 7 && state.msgs.size > 0) return this.remove();
    return this.publish();
  }

  private request(name: string, api: string, body: string, after: State): Operation {
    return { name, after, run: (peer) => peer.request(`$JS.API.${api}`, body) };
  }

  private create(): Operation {
    const limits = this.limited ? { max_msgs: maxMsgs } : {};
    const config = { name: this.name, subjects: [`${this.name}.>`], storage: 'file', ...limits };
    this.lastId = undefined;
    return this.request(
      'create',
      `STREAM.CREATE.${this.name}`,
      JSON.stringify(config),
      emptyStream,
    );
  }

  private publish(): Operation {
    const { state, random } = this;
    const sequence = state.last + 1;
    const body = `${this.number++} ${'x'.repeat(random.below(random.chance(0.2) ? 5000 : 50))}`;
    const id = `${this.name}-${this.number}`;
    const msgs = new Map(state.msgs).set(sequence, body);
    const limited = new Map(state.limited);
    for (const [first, oldest] of msgs) {
      if (!this.limited || msgs.size <= maxMsgs) break;
      msgs.delete(first);
      limited.set(first, oldest);
    }
    const subject = `${this.name}.${random.below(3)}`;
    return {
      name: 'publish',
      after: { msgs, last: sequence, limited },
      run: async (peer) => {
        const answer = await peer.request(subject, body, `Nats-Msg-Id: ${id}`);
        if (answer.includes('"error"')) return answer;
        this.lastId = { id, sequence: (JSON.parse(answer) as { seq: number }).seq };
        return answer;
      },
    };
  }

  /** A duplicate, also when the server was killed meanwhile. */
  private repeat(last: { readonly id: string; readonly sequence: number }): Operation {
    return {
      name: 'repeat',
      after: this.state,
      run: async (peer) => {
        const answer = await peer.request(`${this.name}.0`, 'again', `Nats-Msg-Id: ${last.id}`);
        assert.match(answer, new RegExp(`"seq":${last.sequence},.*"duplicate": ?true`));
        return answer;
      },
    };
  }

  private purge(): Operation {
    const { msgs, last, limited = new Map() } = this.state;
    const keep = this.random.below(3);
    const kept = new Map([...msgs].slice(keep === 0 ? msgs.size : -keep));
    const body = keep === 0 ? '' : JSON.stringify({ keep });
    return this.request('purge', `STREAM.PURGE.${this.name}`, body, {
      msgs: kept,
      last,
      limited: keep === 0 ? new Map() : limited,
    });
  }

  private remove(): Operation {
    const { msgs, last, limited = new Map() } = this.state;
    const seq = this.random.pick([...msgs.keys()]);
    const left = new Map(msgs);
    left.delete(seq);
    const body = JSON.stringify({ seq, no_erase: this.random.chance(0.5) });
    return this.request('remove', `STREAM.MSG.DELETE.${this.name}`, body, {
      msgs: left,
      last,
      limited,
    });
  }

  /** Looks what is there after a crash, and goes on from it. */
  async check(peer: Peer): Promise<void> {
    const found = await this.read(peer);
    const { underWay, state } = this;
    this.underWay = undefined;
    // Ids are known again from the messages that are there.
    if (this.lastId !== undefined && !found.msgs.has(this.lastId.sequence)) this.lastId = undefined;
    if (fits(found, state)) {
      this.state = found;
      this.refused = 0;
      return;
    }
    const refused = underWay?.name === 'publish' ? this.refused : 0;
    this.refused = 0;
    for (let ahead = 0; underWay !== undefined && ahead <= refused; ahead++) {
      if (!fits(found, withLastAt(underWay.after, underWay.after.last + ahead))) continue;
      this.state = found;
      this.lastId = undefined;
      return;
    }
    const text = `${this.name}, ${underWay?.name} under way`;
    assert.deepEqual(shown(found), shown(state), text);
  }

  private async read(peer: Peer): Promise<State> {
    const { world, name } = this;
    const info = JSON.parse(await world.ask(peer, `$JS.API.STREAM.INFO.${name}`, '')) as {
      error?: object;
      state?: { last_seq: number; messages: number; first_seq: number };
    };
    if (info.state === undefined) return noStream;
    const msgs = new Map<number, string>();
    for (let seq = info.state.first_seq; seq <= info.state.last_seq; seq++) {
      const request = JSON.stringify({ seq });
      const answer = await world.ask(peer, `$JS.API.STREAM.MSG.GET.${name}`, request);
      const { message } = JSON.parse(answer) as { message?: { data?: string } };
      if (message === undefined) continue;
      msgs.set(seq, Buffer.from(message.data ?? '', 'base64').toString('latin1'));
    }
    assert.equal(msgs.size, info.state.messages, `${name} counts its messages`);
    return { msgs, last: info.state.last_seq };
  }
}

/** The same with the last message at another sequence. */
function withLastAt(state: State, sequence: number): State {
  const body = state.msgs.get(state.last);
  if (body === undefined || sequence === state.last) return state;
  const msgs = new Map(state.msgs);
  msgs.delete(state.last);
  return { ...state, msgs: msgs.set(sequence, body), last: sequence };
}

function fits(found: State, expected: State): boolean {
  if (found.last !== expected.last) return false;
  for (const [sequence, body] of expected.msgs) if (found.msgs.get(sequence) !== body) return false;
  for (const [sequence, body] of found.msgs) {
    if (expected.msgs.has(sequence)) continue;
    if (expected.limited?.get(sequence) !== body || found.msgs.size > maxMsgs) return false;
  }
  return true;
}

function shown({ msgs, last }: State): object {
  return { last, msgs: [...msgs].map(([sequence, body]) => `${sequence}: ${body.slice(0, 20)}`) };
}

/** A work queue: what was worked off, and answered, is gone; the rest is there, in order. */
class WorkQueue {
  private readonly world: SimWorld;
  private readonly random: SimRandom;
  private readonly there = new Set<number>();
  private readonly uncertain = new Set<number>();
  confirmed = 0;

  constructor(world: SimWorld) {
    this.world = world;
    this.random = world.parts.platform.random.fork('work');
  }

  async make(peer: Peer): Promise<void> {
    const { world } = this;
    const stream = { name: 'W', subjects: ['w.>'], storage: 'file', retention: 'workqueue' };
    await world.ask(peer, '$JS.API.STREAM.CREATE.W', JSON.stringify(stream));
    const config = { durable_name: 'C', ack_policy: 'explicit', ack_wait: 60e9 };
    const consumer = JSON.stringify({ stream_name: 'W', config });
    await world.ask(peer, '$JS.API.CONSUMER.CREATE.W.C', consumer);
  }

  async work(peer: Peer): Promise<void> {
    for (;;) {
      await this.world.resting;
      const answer = await peer.request('w.a', 'work');
      if (!answer.includes('"error"')) this.there.add((JSON.parse(answer) as { seq: number }).seq);
      peer.publish('$JS.API.CONSUMER.MSG.NEXT.W.C', `r.next.${this.random.below(1e9)}`, '2');
      for (const [reply, sequence] of peer.delivered) {
        peer.delivered.delete(reply);
        if (!reply.startsWith('$JS.ACK.W.') || this.random.chance(0.3)) continue;
        this.uncertain.add(sequence);
        await peer.request(reply, '+ACK');
        this.confirmed++;
        this.uncertain.delete(sequence);
        this.there.delete(sequence);
      }
    }
  }

  async check(peer: Peer): Promise<void> {
    const { world } = this;
    const { state } = JSON.parse(await world.ask(peer, '$JS.API.STREAM.INFO.W', '')) as {
      state: { last_seq: number };
    };
    for (let seq = 1; seq <= state.last_seq; seq++) {
      const request = JSON.stringify({ seq });
      const answer = await world.ask(peer, '$JS.API.STREAM.MSG.GET.W', request);
      const found = !answer.includes('"error"');
      if (this.uncertain.has(seq)) continue;
      if (this.there.has(seq)) assert.ok(found, `W lost ${seq}`);
    }
    for (const sequence of this.there) {
      if (this.uncertain.has(sequence)) continue;
      assert.ok(sequence <= state.last_seq, `W lost ${sequence}`);
    }
    for (const sequence of this.uncertain) this.there.delete(sequence);
    this.uncertain.clear();
  }
}

/** One operation of the disk fails soon. */
function failSomething({ parts: { platform } }: SimWorld): void {
  const { disk, random } = platform;
  const operation = random.pick(['open', 'write', 'sync', 'rename', 'syncDirectory'] as const);
  const path = random.pick(['.tnatsd', '.blk', 'o.dat', '/streams', '/data']);
  disk.clearFaults();
  disk.fail(operation, random.pick(['EIO', 'ENOSPC']), { path, skip: random.below(4) });
}

/** What was done how often. */
export async function liveConfirmed(seed: number, faults: boolean): Promise<Map<string, number>> {
  const world = new SimWorld(seed);
  const { random } = world.parts.platform;
  const actors = [new Actor(world, 'A', false), new Actor(world, 'B', true)];
  const queue = new WorkQueue(world);
  let peer = await world.start();
  await queue.make(peer);
  for (let round = 0; round < 3; round++) {
    const failed: unknown[] = [];
    for (const actor of [...actors, queue]) {
      actor.work(peer, faults).catch((error: unknown) => failed.push(error));
    }
    for (let ms = random.between(10, 150); ms > 0; ms -= 10) {
      if (faults && random.chance(0.3)) failSomething(world);
      await world.run(10);
      if (random.chance(0.05)) await world.rest(beyondCheckpointMs);
    }
    world.crash();
    world.parts.platform.disk.clearFaults();
    if (failed.length > 0) throw failed[0];
    peer = await world.start();
    for (const actor of [...actors, queue]) await actor.check(peer);
  }
  const counts = new Map<string, number>([['confirmed', queue.confirmed]]);
  for (const actor of actors) {
    for (const [name, count] of actor.counts) counts.set(name, (counts.get(name) ?? 0) + count);
  }
  return counts;
}
