import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimWorld } from '../crash/sim-world.ts';

const lock = '/data/jetstream/.tnatsd.lock';

for (const shared of [false, true]) {
  const where = shared ? 'a network file system' : 'the machine';

  test(`a server that finds its store taken acknowledges nothing more (store on ${where})`, async () => {
    const world = new SimWorld(1);
    const { disk } = world.parts.platform;
    disk.shared = shared;
    const peer = await world.start();
    await world.ask(peer, '$JS.API.STREAM.CREATE.S', '{"name":"S","subjects":["s"]}');
    await world.ask(
      peer,
      '$JS.API.CONSUMER.CREATE.S.C',
      '{"stream_name":"S","config":{"name":"C"}}',
    );
    assert.match(await world.ask(peer, 's', 'x'), /"seq":1/);
    // What another machine does that heard nothing of this one for a while.
    for (const name of disk.namesSync(lock)) disk.unlinkSync(`${lock}/${name}`);
    disk.writeFileSync(`${lock}/7@other.1767225600..abc.beats`, '');
    const off =
      'JetStream is off: "/data/jetstream" was locked by process 7 on other since 2026-01-01 00:00:00 UTC';
    for (let ms = 0; ms < 2000 && !world.log.includes(`[ERR] ${off}`); ms++) await world.run(1);
    assert.ok(world.log.includes(`[ERR] ${off}`), world.log.join('\n'));
    const files = () =>
      disk
        .filesBelow('/data')
        .sort()
        .map((path) => [path, disk.readFileSync(path)]);
    const before = files();
    let acknowledged = false;
    void peer.request('s', 'y').then((answer) => {
      acknowledged = answer.includes('"seq"');
    });
    await world.run(5000);
    assert.equal(acknowledged, false);
    await world.stop();
    assert.deepEqual(files(), before);
    assert.ok(world.log.includes('[INF] JetStream Shutdown'));
  });
}
