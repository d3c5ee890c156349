/** Offloading in a random trial: a bucket that delays, throttles, loses responses and lies, and an operator who turns the feature off and on. */
import { HttpFailure } from '../../../src/platform/http-client.ts';
import type { SimRandom } from '../../../src/platform/sim/sim-random.ts';
import type { storeSizes } from '../../../src/store/sizes.ts';
import { type Reply, s3Error } from '../../offload/loopback.ts';
import { down, isBookkeeping, isListing, type Service } from '../../offload/sim-s3.ts';
import type { Json } from '../../replication/harness/js-client.ts';
import { administrate, anyStream, type Fault, one, type Scene } from './faults.ts';
import { copiesOf, messagesOf } from './replicas.ts';
import type { Trial } from './trial.ts';

/** A few messages fill a block. */
export const offloadSizesOf = (random: SimRandom): Partial<typeof storeSizes> => ({
  blockBytes: random.pick([700, 1500, 4000]),
  objectBytes: random.pick([500, 4000]),
  objectSegmentBytes: random.pick([300, 1500]),
  standInMs: random.pick([500, 3000, 30_000]),
});

const metadataOf = (value: string) => ({
  'tnatsd.offload': value,
  'tnatsd.offload.local_bytes': '1',
});

/** The configuration with offloading, if the stream can have it. CHANGED is updated with configurations of its own. */
export function withOffload(config: Json): Json {
  const { storage = 'file', retention = 'limits', allow_msg_counter, allow_msg_schedules } = config;
  const isFit =
    storage === 'file' && retention === 'limits' && !allow_msg_counter && !allow_msg_schedules;
  if (!isFit || config.name === 'CHANGED') return config;
  return { ...config, metadata: { ...config.metadata, ...metadataOf('s3') } };
}

/** A listing that lacks its first object, and says nothing of it. */
function stale(reply: Reply): Reply {
  const body = String(reply.body).replace(/<KeyCount>\d+<\/KeyCount>/, '');
  return { ...reply, body: body.replace(/<Contents>.*?<\/Contents>/, '') };
}

/** Confirms an upload, and flips a bit of it. */
export function spoiling({ bucket }: Trial, random: SimRandom): Service {
  return ({ url }, pass) => {
    const reply = pass();
    const key = url.replace('/logs/', '');
    const spoiled = Buffer.from(bucket!.s3.objects.get(key) ?? '');
    spoiled[random.below(spoiled.length)]! ^= 1;
    if (reply.status === 200) bucket!.s3.objects.set(key, spoiled);
    return reply;
  };
}

/** Misbehaves for this share of the requests. */
export function unreliable(trial: Trial, random: SimRandom, share: number): Service {
  const { cluster } = trial;
  const sleep = (ms: number) => new Promise<void>((resolve) => cluster.time.after(ms, resolve));
  const lie: Service = (request, pass) => {
    const { method, url } = request;
    if (isListing({ url })) return stale(pass());
    if (method === 'GET') return s3Error(404, 'NoSuchKey');
    if (method !== 'PUT' || isBookkeeping(url) || random.chance(0.5)) return { status: 200 };
    return spoiling(trial, random)(request, pass);
  };
  const lose: Service = async (_request, pass) => {
    // The request may arrive after its sender has given up.
    void sleep(random.pick([0, 0, 8000])).then(pass);
    await sleep(random.pick([1, 3000]));
    throw new HttpFailure('timeout', 'no response in time');
  };
  const delay: Service = (_request, pass) => sleep(random.pick([50, 1000, 5000])).then(pass);
  return (request, pass) =>
    random.chance(share) ? random.pick([lie, lie, lose, delay, down])(request, pass) : pass();
}

function misbehave({ trial, random }: Scene): void {
  const share = random.pick([0.1, 0.3, 0.7]);
  trial.tell(`the bucket misbehaves for ${share} of the requests`);
  trial.bucket!.service = unreliable(trial, random, share);
}

function outage({ trial }: Scene): void {
  trial.tell('the bucket is down');
  trial.bucket!.service = down;
}

function denyOne(scene: Scene): void {
  const node = one(scene);
  scene.trial.tell(`the bucket refuses ${node.name}`);
  scene.trial.bucket!.services.set(node, () => s3Error(403, 'AccessDenied'));
}

/** Each request that does not fit the state of the stream is refused. */
function switchOffload(scene: Scene): void {
  const name = anyStream(scene);
  const { metadata, ...config } = scene.trial.users.streams.get(name);
  const { 'tnatsd.offload': isOn, 'tnatsd.offload.local_bytes': _, ...others } = metadata ?? {};
  if (!isOn) return;
  const update = (value: string): void => {
    const next = { ...config, metadata: { ...others, ...(value && metadataOf(value)) } };
    administrate(scene, `STREAM.UPDATE.${name}`, next, `to offload "${value}"`);
  };
  update('none');
  for (const ms of [300, 2000, 6000])
    scene.trial.cluster.time.after(
      ms,
      () => scene.trial.isSettling || update(scene.random.pick(['', '', 's3'])),
    );
}

export const bucketFaults: readonly Fault[] = [
  misbehave,
  misbehave,
  outage,
  denyOne,
  switchOffload,
];

/** On a healed cluster with a healed bucket: every replica reads all its messages, and its offloading has nothing to complain of. */
export async function offloadAilmentOf({ cluster, users }: Trial): Promise<string | undefined> {
  for (const name of users.streams.keys()) {
    for (const { node, stream } of copiesOf(cluster, name)) {
      const { length } = await cluster.time.drive(messagesOf(stream));
      const { error, missing, waitingBytes = 0 } = stream.offload?.status() ?? {};
      const { msgs } = stream.store.state();
      const healthError =
        missing ??
        error ??
        (length !== msgs ? `only ${length} of ${msgs} messages can be read` : undefined) ??
        (waitingBytes > 0 ? `${waitingBytes} bytes are not uploaded` : undefined);
      if (healthError !== undefined) return `${name} on ${node.name}: ${healthError}`;
    }
  }
  return undefined;
}
