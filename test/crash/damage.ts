/**
 * Bits flip and files are cut while the server is down: every kind of file, after a clean stop and after a power cut. The
 * server starts all the same, serves the stream that was not touched as if nothing had been, never serves a
 * message with other bytes than it was stored with, and says so where something is missing.
 */
import assert from 'node:assert/strict';
import { type Peer, SimWorld } from './sim-world.ts';

const streams = ['A', 'B'];

/** What was stored, by sequence. */
type Stored = Map<number, string>;

async function fill(world: SimWorld, peer: Peer, stream: string): Promise<Stored> {
  const { random } = world.parts.platform;
  const compression = random.chance(0.3) ? 's2' : 'none';
  // Small blocks: many files.
  const limits = { max_msgs_per_subject: 100, max_bytes: 128_000 };
  const config = {
    name: stream,
    subjects: [`${stream}.>`],
    storage: 'file',
    compression,
    ...limits,
  };
  const made = await world.ask(peer, `$JS.API.STREAM.CREATE.${stream}`, JSON.stringify(config));
  assert.doesNotMatch(made, /"error"/);
  const consumer = { stream_name: stream, config: { durable_name: 'C', ack_policy: 'explicit' } };
  await world.ask(peer, `$JS.API.CONSUMER.CREATE.${stream}.C`, JSON.stringify(consumer));
  const stored: Stored = new Map();
  const answers: Promise<void>[] = [];
  for (let i = random.between(20, 60); i > 0; i--) {
    const body = `${stream} ${i} ${'x'.repeat(random.below(random.chance(0.3) ? 4000 : 100))}`;
    answers.push(
      peer.request(`${stream}.${i % 7}`, body).then((answer) => {
        stored.set((JSON.parse(answer) as { seq: number }).seq, body);
      }),
    );
    if (random.chance(0.2)) await world.run(random.below(20));
  }
  await world.run(200);
  await Promise.all(answers);
  for (const seq of [...stored.keys()].filter(() => random.chance(0.1))) {
    await world.ask(peer, `$JS.API.STREAM.MSG.DELETE.${stream}`, JSON.stringify({ seq }));
    stored.delete(seq);
  }
  return stored;
}

/** Damages a few files; returns the streams that were touched. */
function damage(world: SimWorld): { readonly touched: Set<string>; readonly paths: string[] } {
  const { disk, random } = world.parts.platform;
  const touched = new Set<string>();
  const paths: string[] = [];
  const files = disk.filesBelow('/data/jetstream').filter((path) => !path.includes('.tnatsd'));
  for (let n = random.between(1, 3); n > 0; n--) {
    const path = random.pick(files);
    const size = disk.readFileSync(path).length;
    if (size === 0) continue;
    if (random.chance(0.3)) disk.cutFile(path, random.below(size));
    else for (let i = random.below(3); i >= 0; i--) disk.flipBit(path, random.below(8 * size));
    touched.add(/streams\/([^/]+)/.exec(path)?.[1] ?? '');
    paths.push(path);
  }
  return { touched, paths };
}

async function check(world: SimWorld, peer: Peer, stream: string, stored: Stored, whole: boolean) {
  let missing = 0;
  for (const [seq, body] of stored) {
    const request = JSON.stringify({ seq });
    const answer = await world.ask(peer, `$JS.API.STREAM.MSG.GET.${stream}`, request);
    const { message } = JSON.parse(answer) as { message?: { data?: string } };
    if (message === undefined) missing++;
    else {
      const found = Buffer.from(message.data ?? '', 'base64').toString('latin1');
      assert.ok(found === body, `${stream} ${seq} has other bytes`);
    }
  }
  if (whole) assert.equal(missing, 0, `${stream} was not touched and misses messages`);
  // Damage is reported when a copy of its block is in quarantine, which may be after the response to the get.
  if (missing > 0) await world.run(200);
  if (missing > 0) assert.match(world.log.join('\n'), /\[(ERR|WRN)\]/, 'nothing was said');
  return missing;
}

/** How many messages were missing. */
export async function liveWithDamage(seed: number): Promise<number> {
  const world = new SimWorld(seed);
  const { random } = world.parts.platform;
  const peer = await world.start();
  const stored = new Map<string, Stored>();
  for (const stream of streams) stored.set(stream, await fill(world, peer, stream));
  if (random.chance(0.5)) await world.stop();
  else {
    // Everything is in the files, or the journal would repair what is damaged.
    await world.run(12_000);
    world.crash();
  }
  const { touched, paths } = damage(world);
  const again = await world.start();
  let missing = 0;
  try {
    for (const stream of streams) {
      const whole = !touched.has(stream);
      missing += await check(world, again, stream, stored.get(stream) as Stored, whole);
    }
  } catch (error) {
    (error as Error).message += ` after damage to ${paths.join(', ')}\n${world.log.join('\n')}`;
    throw error;
  }
  return missing;
}
