/** `offload list` and `offload restore` on simulated time. An object has 20 messages, and a segment four. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { overlapsMax } from '../../src/cli/offload/restore/merge-objects.ts';
import { gapEndMin } from '../../src/jetstream/stream/sequence-gap.ts';
import { diskError } from '../../src/platform/sim/sim-disk.ts';
import { SimRandom } from '../../src/platform/sim/sim-random.ts';
import { sequenceAt, sizeAt } from '../../src/store/file/record.ts';
import { padded, rangeOfKey } from '../../src/store/offload/bucket-keys.ts';
import { endOf, ObjectTable, ObjectWriter } from '../../src/store/offload/object-format.ts';
import { RecordRun } from '../../src/store/offload/record-run.ts';
import { s3Error } from './loopback.ts';
import {
  down,
  isListing,
  OffloadWorld,
  offloaded,
  payloadOf,
  upTo,
  working,
} from './offload-world.ts';
import { hasMessages, RestoreRig, stoppedStore } from './restore-rig.ts';

const done = /\ndone$/;
const random = new SimRandom(1);

/** The stream S with 100 messages has lost its store. */
function afterLoss(
  work: (rig: RestoreRig, world: OffloadWorld) => Promise<void>,
  config: object = {},
): Promise<void> {
  return OffloadWorld.play(async (world) => {
    await world.prepare(100, config);
    await work(await RestoreRig.afterLoss(world), world);
  });
}

interface Copy {
  readonly first: number;
  readonly last: number;
  readonly secret?: string;
  readonly without?: readonly number[];
  readonly altered?: number;
  readonly replicas?: number;
}

/** Uploads a range once more, as a replica with version 0.8.0 would. Returns the name of the object. */
function addCopy({ id, old, world }: RestoreRig, copy: Copy): string {
  const key = `${id}/${padded(copy.first)}-${padded(copy.last)}-${random.bytes(12).toString('hex')}`;
  const writer = new ObjectWriter(key, copy.secret ?? '');
  let description: Buffer = Buffer.alloc(0);
  for (const [name, bytes] of [...old].sort(([a], [b]) => (a < b ? -1 : 1))) {
    const table = ObjectTable.decode(name.slice(5), bytes.subarray(endOf(bytes.length).offset), []);
    const { offset, length } = table.descriptionRange(bytes.length);
    description = table.decodeDescription(bytes.subarray(offset, offset + length));
    for (let index = 0; index < table.count; index++) {
      const { buffer, view } = table.decodeSegment(index, bytes, 0);
      for (let at = 0; at < buffer.length; at += sizeAt(view, at)) {
        const sequence = sequenceAt(view, at);
        if (sequence < copy.first || sequence > copy.last || copy.without?.includes(sequence))
          continue;
        const record = Buffer.from(buffer.subarray(at, at + sizeAt(view, at)));
        if (sequence === copy.altered) record[100]! ^= 1;
        writer.add(new RecordRun(record));
      }
    }
  }
  const json = description
    .toString()
    .replace('"num_replicas":1', `"num_replicas":${copy.replicas ?? 1}`);
  world.s3.objects.set(`prod/${key}`, writer.finish(Buffer.from(json)));
  return key;
}

/** Damages the second segment of an object. */
function damage({ world }: RestoreRig, key: string): void {
  const bytes = Buffer.from(world.s3.objects.get(key)!);
  bytes[2500]! ^= 1;
  world.s3.objects.set(key, bytes);
}

const info = async (world: OffloadWorld, stream = 'S') =>
  JSON.parse((await world.request(`$JS.API.STREAM.INFO.${stream}`, Buffer.alloc(0))).text);

async function storedOf(world: OffloadWorld, sequences: number[], stream = 'S') {
  return Promise.all(sequences.map((seq) => world.ask(`STREAM.MSG.GET.${stream}`, { seq })));
}

function assertNoStream({ world }: RestoreRig): void {
  const files = world.platform.disk.filesBelow(stoppedStore);
  assert.deepEqual(
    files.filter((path) => path.includes('/S/')),
    [],
  );
}

test('a restored stream is the same, and its whole life leaves the old objects alone', () =>
  OffloadWorld.play(async (world) => {
    const config = { description: 'é', max_bytes: 2 ** 62, first_seq: 1001, compression: 's2' };
    await world.configure('CREATE', { ...offloaded, own: 'kept' }, config);
    for (const n of upTo(95))
      await world.publish(
        `s.${n}`,
        n % 9 ? payloadOf(n) : '',
        n % 2 ? `Nats-Msg-Id: ${n}` : undefined,
      );
    const [before, messages] = [await info(world), await storedOf(world, upTo(1095, 1001))];
    const rig = await RestoreRig.afterLoss(world);
    world.s3.objects.set(`prod/${rig.id}/lease`, Buffer.from('x'));
    world.s3.objects.set('prod/tnatsd-check-1/object', Buffer.from('x'));
    const listed = new RegExp(
      `^ID .*\n${rig.id} +A +S +\\S+Z +1001 +1095 +\\d+ +[\\d.]+ KiB\n +last used at \\S+ by the server at sim:/store\ndone$`,
    );
    assert.match(await rig.list(), listed);
    const writes = world.s3.requests.length;
    assert.match(await rig.restore(), /95 messages.*sequences 1001 to 1095.*\ndone$/s);
    assert.deepEqual(await world.platform.disk.readdir('/data'), ['jetstream']);
    await rig.startServer();
    const after = await info(world);
    const idKey = '_nats.tnatsd.offload_id';
    assert.notEqual(after.config.metadata[idKey], rig.id);
    after.config.metadata[idKey] = rig.id;
    const { last_seq } = after.state;
    assert.ok(last_seq >= gapEndMin);
    const state = { ...before.state, last_seq, num_deleted: 2 ** 31 - 1 };
    assert.deepEqual({ ...after, ts: '' }, { ...before, state, ts: '' });
    assert.deepEqual(await storedOf(world, upTo(1095, 1001)), messages);
    await world.sleep(1000);
    assert.ok(world.status.offloadedBytes > 30_000 && world.status.waitingBytes === 0);
    assert.equal((await world.publish('s.1', '', 'Nats-Msg-Id: 1')).seq, 1001);
    assert.equal((await world.publish('s.1')).seq, last_seq + 1);
    await world.ask('STREAM.PURGE.S', { seq: 1050 });
    await world.sleep(20_000);
    await world.ask('STREAM.DELETE.S');
    await world.until('the deletion', () => rig.newKeys.length === 0);
    rig.assertOldUnchanged();
    const changes = world.s3.requests.slice(writes).filter(({ method }) => method !== 'GET');
    assert.ok(changes.length > 0 && changes.every(({ url }) => !url.includes(rig.id)));
  }));

test('a stream that was deleted in this store comes back, and its old objects stay', () =>
  OffloadWorld.play(async (world) => {
    await world.prepare(100);
    const rig = new RestoreRig(world);
    rig.id = world.account.streams.get('S')!.offload!.id;
    rig.noteObjects();
    await rig.stopServer();
    assert.match(await rig.restore(), /^error: the store already has the stream 'A > S'/);
    await rig.startServer();
    await world.ask('STREAM.DELETE.S');
    await world.configure('CREATE', {}, { name: 'T', subjects: ['s.1'] });
    await rig.stopServer();
    assert.match(await rig.restore(), /will now stay.*subjects of S overlap with .* 'A > T'/s);
    await rig.startServer();
    await world.ask('STREAM.DELETE.T');
    await world.sleep(60_000);
    await rig.stopServer();
    assert.match(await rig.restore(), done);
    await rig.startServer();
    await world.sleep(60_000);
    await world.assertMessages(100);
    rig.assertOldUnchanged();
  }));

test('overlapping objects are merged, whatever their keys, and one may lack messages', () =>
  afterLoss(async (rig, world) => {
    world.s3.objects.delete(rig.keys[1]!);
    world.s3.objects.delete(rig.keys[2]!);
    addCopy(rig, { first: 15, last: 47, secret: 'former', without: [15, 30, 31, 47] });
    addCopy(rig, { first: 25, last: 70, without: [26, 44] });
    addCopy(rig, { first: 5, last: 8, without: [6] });
    const foreign = addCopy(rig, { first: 50, last: 90, secret: 'unknown' });
    world.settings.oldKeys = ['former'];
    const output = await rig.restore();
    assert.match(output, done);
    assert.match(output, new RegExp(`${foreign} is altered, or needs a key.*used instead`));
    await rig.startServer();
    await world.assertMessages(100);
  }));

test('different messages under one sequence are reported, and never mixed', () =>
  afterLoss(async (rig, world) => {
    const other = addCopy(rig, { first: 45, last: 70, altered: 53 });
    const output = await rig.restore();
    assert.match(output, /different messages with sequence 53\n.*--until 52/);
    assert.ok(output.includes(other) && output.includes(rig.keys[2]!.slice(5)));
    assertNoStream(rig);
    assert.match(await rig.restore({ excluded: ['other'] }), /has no object "other"/);
    assert.match(await rig.restore({ until: 52 }), done);
    await rig.startServer();
    await world.assertMessages(52);
    await rig.loseStore();
    assert.match(await rig.restore({ excluded: [other] }), done);
    await rig.startServer();
    await world.assertMessages(100);
  }));

test('too many overlapping objects are refused', () =>
  afterLoss(async (rig) => {
    const names = upTo(overlapsMax).map(() => addCopy(rig, { first: 7, last: 9 }));
    assert.match(await rig.restore(), /more than 32 objects have sequence 7/);
    assert.match(await rig.restore({ excluded: names.slice(-1) }), done);
  }));

test('a missing range is named, and needs consent', () =>
  afterLoss(async (rig, world) => {
    for (const i of [0, 2]) world.s3.objects.delete(rig.keys[i]!);
    assert.match(await rig.restore(), /^error: no object has the sequences 1 to 20, 41 to 60 /);
    rig.dropRecords();
    assert.match(await rig.list(), / 21 +100 .*\n {4}no object has the sequences 41 to 60 /);
    assert.match(await rig.restore(), /^error: no object has the sequences 41 to 60 .*allow-gaps/s);
    assert.match(await rig.restore({ until: 50 }), /^error: no object has the sequences 41 to 50 /);
    assert.deepEqual(rig.newKeys, []);
    const output = await rig.restore({ allowsGaps: true });
    assert.match(output, /60 messages.*before 21\.\nWarning: .* 41 to 60.*done$/s);
    await rig.startServer();
    const got = await Promise.all([20, 21, 41, 100].map((n) => world.get(n)));
    assert.deepEqual(got, ['404', payloadOf(21), '404', payloadOf(100)]);
  }));

test('a damaged object is named; another copy replaces it, and so does a repair', () =>
  afterLoss(async (rig, world) => {
    const key = rig.keys[3]!;
    damage(rig, key);
    const named = `the sequences 65 to 68 cannot be read: the object ${key.slice(5)} is altered\n`;
    assert.ok((await rig.restore({ allowsGaps: true })).includes(named));
    assertNoStream(rig);
    assert.match(await rig.restore({ skipsDamaged: true }), /96 messages.*65 to 68 could not/s);
    await rig.startServer();
    await rig.loseStore();
    world.s3.objects.set(key, rig.old.get(key)!.subarray(0, 5000));
    assert.match(
      await rig.restore(),
      /^error: the sequences 61 to 80 cannot be read: .* truncated/,
    );
    world.s3.objects.set(key, rig.old.get(key)!);
    damage(rig, key);
    addCopy(rig, { first: 65, last: 68 });
    assert.match(await rig.restore(), /is altered\. Another object is used instead.*done$/s);
    await rig.startServer();
    await world.assertMessages(100);
  }));

test('an encrypted store needs its key, and the objects need theirs', () =>
  OffloadWorld.play(async (world) => {
    world.options.jetstream.key = 'of the store';
    world.settings.key = 'first';
    await world.restart();
    await world.prepare(100);
    const rig = await RestoreRig.afterLoss(world);
    world.settings.key = 'second';
    assert.match(await rig.list(), /\? +\? +\? +1 +100 .*\n {4}the object .* needs a key/);
    assert.match(await rig.restore(), /^error: .* 1 to 20 cannot .* needs a key.* 4 other objects/);
    assert.match(await rig.restore({ skipsDamaged: true }), /^error: the configuration .* a key/);
    world.settings.oldKeys = ['first'];
    assert.match(await rig.restore(), done);
    const { disk } = world.platform;
    const stored = disk.filesBelow('/data').map((path) => disk.readFileSync(path));
    for (const bytes of [...stored, ...world.s3.objects.values()])
      assert.ok(!bytes.includes(payloadOf(100).slice(0, 30)) && !bytes.includes('subjects'));
    world.options.jetstream.key = 'another';
    assert.match(await rig.restore({ account: 'B' }), /store is encrypted/);
    world.options.jetstream.key = 'of the store';
    world.settings.oldKeys = [];
    await rig.startServer();
    await world.assertMessages(100);
  }));

test('without a record, limits, rollups and TTLs remove again what they had removed', () =>
  OffloadWorld.play(async (world) => {
    const config = { max_msgs_per_subject: 20, allow_rollup_hdrs: true, allow_msg_ttl: true };
    await world.prepare(100, { ...config, discard: 'new', max_msgs: 110 });
    world.settings.sweepIntervalMs = 1e8;
    await world.restart();
    await world.publish('s.1', 'replaces', 'Nats-Rollup: sub');
    for (const n of upTo(10)) await world.publish('s.2', payloadOf(n));
    await world.publish('s.ttl', 'expires', 'Nats-TTL: 1000');
    const [before, messages] = [await info(world), await storedOf(world, upTo(112))];
    const rig = await RestoreRig.afterLoss(world);
    rig.dropRecords();
    assert.match(await rig.restore(), /exceeds max_msgs_per_subject/);
    assert.match(await rig.restore({ appliesLimits: true }), /have removed 20 messages.*done$/s);
    await rig.startServer();
    const { state } = await info(world);
    const gap = state.last_seq - 112;
    const num_deleted = 2 ** 31 - 1;
    assert.deepEqual(state, { ...before.state, last_seq: 112 + gap, num_deleted });
    assert.deepEqual(await storedOf(world, upTo(112)), messages);
    await world.sleep(1_001_000);
    assert.equal(await world.get(112), '404');
  }));

test('max_msgs pushes out no message, unless the operator says so', async () => {
  for (const discard of ['old', 'new']) {
    await OffloadWorld.play(async (world) => {
      await world.prepare(100, { discard, max_msgs: 100 });
      for (const seq of [50, 51]) await world.ask('STREAM.MSG.DELETE.S', { seq, no_erase: true });
      await world.fill(102, 101);
      const rig = await RestoreRig.afterLoss(world);
      assert.match(await rig.restore(), /100 messages .* sequences 1 to 102.*done$/s);
      await rig.startServer();
      await rig.loseStore();
      rig.dropRecords();
      assert.match(await rig.restore(), /would lose its oldest.*--no-limits/s);
      const choice = discard === 'new' ? { liftsLimits: true } : { appliesLimits: true };
      assert.match(await rig.restore(choice), /Continuing/);
      await rig.startServer();
      await world.assertMessages(102, discard === 'old' ? 3 : 1);
    });
  }
});

test('a stream that max_age would empty is restored only without its limits', () =>
  afterLoss(
    async (rig, world) => {
      await world.sleep(601_000);
      assert.match(await rig.restore(), /all messages are older than max_age/);
      assertNoStream(rig);
      assert.match(await rig.restore({ liftsLimits: true }), done);
      await rig.startServer();
      await world.sleep(5000);
      await world.assertMessages(100);
    },
    { max_age: 600e9 },
  ));

test('a replicated stream gets one replica, and a member of a cluster a warning', () =>
  afterLoss(async (rig, world) => {
    world.s3.objects.delete(rig.keys[4]!);
    addCopy(rig, { first: 81, last: 100, replicas: 3 });
    rig.dropRecords();
    await world.platform.disk.mkdir(`${stoppedStore}/$SYS/_js_/_meta_`, { recursive: true });
    assert.match(await rig.restore(), /had 3 replicas.*belongs to a cluster.*done$/s);
    await rig.startServer();
    assert.equal((await info(world)).config.num_replicas, 1);
    await world.assertMessages(100);
  }));

test('a store on a file system of its own gets the stream too', () =>
  afterLoss(async (rig, world) => {
    world.platform.disk.mounts.push(stoppedStore);
    assert.match(await rig.restore(), done);
    world.platform.disk.mounts.length = 0;
    await rig.startServer();
    await world.assertMessages(100);
  }));

test('a restore continues without a hole after the disk was full for a moment', () =>
  afterLoss(async (rig, world) => {
    const { disk } = world.platform;
    let isFull = false;
    // The disk fails while the last messages of an object are written, and works when the next object arrives.
    world.service = async (request, pass) => {
      if (request.url.includes(rig.keys[2]!) && request.headers.range?.startsWith('bytes=0-')) {
        await world.sleep(1000);
        isFull = false;
      }
      return pass();
    };
    let writes = 0;
    disk.check = (operation, path) => {
      if (operation === 'rename' && path.includes('state.tnatsd') && ++writes === 5) isFull = true;
      if (isFull && operation === 'write' && path.endsWith('.journal'))
        throw diskError('ENOSPC', operation, path);
    };
    assert.match(await rig.restore(), /error: .*ENOSPC/);
    disk.check = () => {};
    assert.match(await rig.restore(), /Continuing.*done$/s);
    await rig.startServer();
    await world.assertMessages(100);
  }));

test('a sealed stream stays sealed', () =>
  OffloadWorld.play(async (world) => {
    await world.configure('CREATE', offloaded);
    await world.fill(5);
    await world.configure('UPDATE', offloaded, { sealed: true });
    const rig = await RestoreRig.afterLoss(world);
    assert.match(await rig.restore(), done);
    await rig.startServer();
    await world.assertMessages(5);
    assert.match((await world.publish('s.1')).error!.description, /sealed/);
  }));

for (const link of [{ mirror: { name: 'O' } }, { sources: [{ name: 'O' }] }]) {
  test(`a stream with ${Object.keys(link)} goes on where its objects end`, () =>
    OffloadWorld.play(async (world) => {
      await world.configure('CREATE', {}, { name: 'O' });
      await world.configure('CREATE', offloaded, { subjects: [], ...link });
      await world.fill(50);
      const has = (count: number) => async () => (await info(world)).state.messages >= count;
      await world.until('the copies', has(50));
      await world.until('the uploads', () => world.status.waitingBytes === 0);
      const rig = new RestoreRig(world);
      rig.id = world.account.streams.get('S')!.offload!.id;
      await world.ask('STREAM.DELETE.S');
      await world.fill(60, 51);
      await rig.stopServer();
      assert.match(await rig.restore(), /50 messages.*done$/s);
      await rig.startServer();
      await world.until('the rest', has(60));
      await world.sleep(5000);
      const { messages, last_seq } = (await info(world)).state;
      assert.equal(messages, 60);
      for (const n of upTo(60))
        assert.equal(await world.get(n > 50 ? last_seq - 60 + n : n), payloadOf(n));
    }));
}

test('an outage is waited for, and after a longer one the restore continues', () =>
  afterLoss(async (rig, world) => {
    let puts = 0;
    world.service = (request, pass) =>
      (request.method === 'PUT' && hasMessages(request.url) && ++puts > 2 ? down : working)(
        request,
        pass,
      );
    assert.match(await rig.restore(), /error: uploading fails: status 503/);
    const uploaded = rig.newKeys;
    const unfinished = uploaded[0]!.split('/')[1]!;
    assert.match(
      await rig.list(),
      new RegExp(`unfinished restore of ${rig.id}, .* sequence 100\n`),
    );
    assert.match(await rig.restore({ id: unfinished }), /^error: \w+ is incomplete/);
    await rig.startServer();
    assert.equal((await world.ask('STREAM.INFO.S')).error?.description, 'stream not found');
    await rig.stopServer();
    world.service = down;
    assert.match(await rig.restore(), /^error: the bucket cannot be read: status 503/);
    world.platform.timers.after(15_000, () => (world.service = working));
    assert.match(
      await rig.restore(),
      /Continuing the earlier restore after sequence [6-9]\d.*done$/s,
    );
    assert.deepEqual(rig.newKeys.slice(0, 2), uploaded);
    const ranges = rig.newKeys.map((key) => rangeOfKey(key.slice(5))!);
    assert.deepEqual(
      ranges.flatMap(({ first, last }) => upTo(last, first)),
      upTo(100),
    );
    assert.doesNotMatch(await rig.list(), /unfinished/);
    await rig.startServer();
    await world.assertMessages(100);
  }));

test('an attempt with other objects is discarded, and the server deletes what it uploaded', () =>
  afterLoss(async (rig, world) => {
    damage(rig, rig.keys[0]!);
    world.service = (request, pass) =>
      isListing(request) && rig.newKeys.length === 5 ? s3Error(403, 'AccessDenied') : pass();
    assert.match(await rig.restore({ skipsDamaged: true }), /error: .*AccessDenied/);
    world.service = working;
    world.s3.objects.set(rig.keys[0]!, rig.old.get(rig.keys[0]!)!);
    assert.match(await rig.restore(), /begins anew.*100 messages.*done$/s);
    await rig.startServer();
    await world.until('the deletion', () => rig.newKeys.length === 5);
    await world.assertMessages(100);
    rig.assertOldUnchanged();
  }));

test('the check notices a new object that is gone, and a block that is damaged', async () => {
  const faults: [RegExp, (rig: RestoreRig) => void][] = [
    [/no new object has message 1\n/, ({ world, newKeys }) => world.s3.objects.delete(newKeys[0]!)],
    [
      /has 90 messages instead of 100|damaged/,
      ({ world: { platform } }) =>
        platform.disk.cutFile(
          platform.disk.filesBelow('/data').find((path) => path.endsWith('/3.blk'))!,
          0,
        ),
    ],
  ];
  for (const [expected, spoil] of faults) {
    await afterLoss(async (rig, world) => {
      const { disk } = world.platform;
      let opens = 0;
      disk.check = (operation, path) => {
        if (operation === 'mkdir' && path.endsWith('/.tnatsd') && ++opens === 2) spoil(rig);
      };
      const output = await rig.restore();
      assert.match(output, /error: the copy has failed its check/);
      assert.match(output, expected);
      assertNoStream(rig);
      assert.match(await rig.restore(), done);
      await rig.startServer();
      await world.assertMessages(100);
    });
  }
});

test('a bucket that drops what it has confirmed causes no success', () =>
  afterLoss(async (rig, world) => {
    world.service = (request, pass) => (request.method === 'PUT' ? { status: 200 } : pass());
    assert.match(await rig.restore(), /error: .*is missing/);
    assertNoStream(rig);
  }));

test('an unknown id, and an account that may not offload, are refused', () =>
  afterLoss(async (rig, world) => {
    assert.match(await rig.restore({ id: '0'.repeat(32) }), /^error: the bucket has no objects/);
    assert.match(await rig.restore({ account: '../B' }), /cannot be the name of an account/);
    world.settings.accounts = ['B'];
    assert.match(await rig.restore(), /^error: the account A is not in "accounts"/);
    assert.match(await rig.restore({ account: 'B' }), /Restored and checked 'B > S'/);
    assert.ok(world.platform.disk.existsSync(`${stoppedStore}/B/offloaded.tnatsd/S/meta.inf`));
  }));
