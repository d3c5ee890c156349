/** Restores into servers to which MQTT devices have connected again. */
import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { queuesPerRequestMax } from '../../src/jetstream/recovery/recovery-protocol.ts';
import { freePort } from '../free-port.ts';
import { Device, tcp } from '../mqtt/harness/device.ts';
import { kept } from '../mqtt/harness/packets.ts';
import { Rig } from './recovery-rig.ts';

const finished = /is finished\.\nexit 0$/;

/** The backup has the stream S, a retained message, and the sessions `meter` and `lamp` with a queued message each. */
async function backedUp(t: TestContext, servers = 1) {
  const ports = [await freePort(), await freePort(), await freePort()];
  const rig = await Rig.start(t, {
    servers,
    own: (at) => `mqtt { listen: "127.0.0.1:${ports[at]}" }`,
  });
  const device = (clientId: string, isKept = true): Promise<Device> => {
    const one = new Device(tcp(ports[0]!));
    t.after(() => one.socket.destroy());
    return one.login(isKept ? kept(clientId) : { clientId, clean: true });
  };
  await rig.fill(3);
  const sender = await device('sender', false);
  for (const id of ['meter', 'lamp']) {
    await (await (await device(id)).subscribe(`to/${id}`, 1)).leave();
    await sender.publish(`to/${id}`, 'saved', 1);
    await sender.publish(`state/${id}`, 'saved', 1, { retain: true });
  }
  await sender.leave();
  await rig.run('backup create b', /exit 0$/);
  return { rig, device };
}

/** Kills a restore just before this request of it reaches the servers. */
async function killAt(rig: Rig, request: string): Promise<void> {
  const context = await rig.relay(async (subject) => {
    if (!subject.endsWith(request)) return;
    run.child.kill('SIGKILL');
    await new Promise(() => {});
  });
  const run = rig.spawn(`backup restore --timeout 10s b ${context}`);
  await run.output;
}

describe('a restore beside MQTT devices', { concurrency: 2 }, () => {
  test('a device that has come and gone does not block it', async (t) => {
    const { rig, device } = await backedUp(t);
    await rig.restart('wipe');
    await (await (await device('early', false)).subscribe('news')).leave();
    await rig.run('backup restore --timeout 10s b', finished);
    await rig.assertDelivers(2, 3);
    const meter = await device('meter');
    await meter.getsOnly('to/meter=saved q1');
    await rig.run('backup restore --timeout 10s b', finished);
    await meter.getsNothing();
  });

  for (const servers of [1, 3]) {
    test(`devices that stay keep their sessions, and the others get their saved ones: ${servers}`, async (t) => {
      const { rig, device } = await backedUp(t, servers);
      await rig.restart('wipe');
      const lamp = await (await device('lamp')).subscribe('new/lamp', 1);
      const sender = await device('sender', false);
      await sender.publish('state/lamp', 'new', 1, { retain: true });
      await sender.publish('new/lamp', 'before', 1);
      await lamp.getsOnly('new/lamp=before q1');
      const output = await rig.run('backup restore --timeout 10s b', finished);
      assert.match(output, /1 saved MQTT queue with 1 message will not be delivered/);
      await sender.publish('new/lamp', 'after', 1);
      await lamp.getsOnly('new/lamp=after q1');
      await (await device('meter')).getsOnly('to/meter=saved q1');
      await (await sender.subscribe('state/+')).getsOnly(
        'state/lamp=new q0 retain',
        'state/meter=saved q0 retain',
      );
      await rig.run('backup restore --timeout 10s b', finished);
      assert.equal((await rig.info('$MQTT_msgs')).state.consumer_count, 2);
      assert.equal((await rig.client.api('STREAM.NAMES')).total, 6);
    });
  }

  test('a device that connects just after the queues were deleted publishes nothing that others miss', async (t) => {
    const { rig, device } = await backedUp(t);
    await rig.restart('wipe');
    const lamp = await (await device('lamp')).subscribe('new/lamp', 1);
    const sender = await device('sender', false);
    const publishAgain = async (): Promise<void> => {
      await assert.rejects(sender.publish('new/lamp', 'refused', 1), /closed/);
      const login = () => device('sender', false).catch(() => undefined);
      await (await rig.cluster.until('a login', login, 30_000)).publish('new/lamp', 'again', 1);
    };
    let published: Promise<void> | undefined;
    const context = await rig.relay(async (subject) => {
      if (!subject.endsWith('RESTORE.$MQTT_msgs')) return;
      published ??= publishAgain();
      await Promise.race([published, rig.cluster.sleep(1000)]);
    });
    await rig.run(`backup restore --timeout 10s b ${context}`, finished);
    await published;
    await lamp.getsOnly('new/lamp=again q1');
    await (await device('meter')).getsOnly('to/meter=saved q1');
  });

  for (const first of ['a device', 'the repeated command']) {
    test(`a restore that is killed after it has deleted the queues loses nothing, if ${first} comes first`, async (t) => {
      const { rig, device } = await backedUp(t);
      await rig.restart('wipe');
      const lamp = await (await device('lamp')).subscribe('new/lamp', 1);
      const worker = await (await device('worker')).subscribe('$share/all/jobs', 1);
      const sender = await device('sender', false);
      // The second filter begins behind a sequence that the saved queues have not reached.
      for (let i = 0; i < 5; i++) await sender.publish('new/lamp', 'before', 1);
      const waiting = [];
      for (let i = 0; i < 5; i++) waiting.push(await lamp.next('publish'));
      await lamp.subscribe('more/lamp', 1);
      for (const one of waiting) await lamp.confirm(one);
      await (await (await device('fan')).subscribe('to/fan', 1)).leave();
      await killAt(rig, 'RESTORE.$MQTT_msgs');
      if (first === 'a device')
        await assert.rejects(sender.publish('jobs', 'refused', 1), /closed/);
      else await rig.run('backup restore --timeout 10s b', finished);
      const again = await device('sender', false);
      for (const topic of ['more/lamp', 'jobs', 'to/fan']) await again.publish(topic, 'new', 1);
      await lamp.getsOnly('more/lamp=new q1');
      await worker.getsOnly('jobs=new q1');
      await (await device('fan')).getsOnly('to/fan=new q1');
      await rig.run('backup restore --timeout 10s b', finished);
      await (await device('meter')).getsOnly('to/meter=saved q1');
    });
  }

  test('the queues are restored although some message is always on its way to a device', async (t) => {
    const { rig, device } = await backedUp(t);
    await rig.restart('wipe');
    const lamp = await (await device('lamp')).subscribe('new/lamp', 1);
    const sender = await device('sender', false);
    // Each message is confirmed only after the next one is stored, until the restore disconnects the sender.
    const publishAll = async (): Promise<void> => {
      await sender.publish('new/lamp', 'first', 1);
      for (let isConnected = true; isConnected; await rig.cluster.sleep(20)) {
        const earlier = await lamp.next('publish');
        isConnected = (await sender.publish('new/lamp', 'next', 1).catch(() => -1)) === 0;
        await lamp.confirm(earlier);
      }
    };
    await Promise.all([publishAll(), rig.run('backup restore --timeout 10s b', finished)]);
    await lamp.getsNothing();
    await (await device('meter')).getsOnly('to/meter=saved q1');
  });

  for (const servers of [1, 3]) {
    test(`the saved queues are added while a new message waits for an absent device: ${servers}`, async (t) => {
      const { rig, device } = await backedUp(t, servers);
      // The second filter of this session begins behind sequences that the new stream will use for its messages.
      const sender = await device('sender', false);
      for (let i = 0; i < 5; i++) await sender.publish('to/lamp', 'more', 1);
      const valve = await (await device('valve')).subscribe('to/valve', 1);
      await (await valve.subscribe('late/valve', 1)).leave();
      await sender.publish('late/valve', 'saved', 1);
      await sender.leave();
      await rig.run('backup create later', /exit 0$/);
      await rig.restart('wipe');
      await (await (await device('fan')).subscribe('to/fan', 1)).leave();
      await (await (await device('lamp')).subscribe('to/lamp', 1)).leave();
      await (await device('sender', false)).publish('to/fan', 'new', 1);
      const output = await rig.run('backup restore --timeout 10s later', finished);
      assert.match(output, /1 saved MQTT queue with 6 messages will not be delivered/);
      await (await device('fan')).getsOnly('to/fan=new q1');
      await (await device('valve')).getsOnly('late/valve=saved q1');
      await (await device('lamp')).getsNothing();
      const meter = await device('meter');
      await meter.getsOnly('to/meter=saved q1');
      await rig.run('backup restore --timeout 10s later', finished);
      await meter.getsNothing();
    });
  }

  test('a restore that is killed while it adds the queues goes on, although the stream is empty by then', async (t) => {
    const { rig, device } = await backedUp(t);
    await rig.restart('wipe');
    await (await (await device('fan')).subscribe('to/fan', 1)).leave();
    const sender = await device('sender', false);
    for (let i = 0; i < 3; i++) await sender.publish('to/fan', 'new', 1);
    await killAt(rig, 'UPDATE.$MQTT_msgs');
    await (await device('fan')).getsOnly(...Array(3).fill('to/fan=new q1'));
    await rig.run('backup restore --timeout 10s b', /Added the saved queues.*exit 0$/s);
    await (await device('meter')).getsOnly('to/meter=saved q1');
  });

  test('the request that adds queues makes no other consumers, and only a few at a time', async (t) => {
    const { rig } = await backedUp(t);
    const queue = { durable_name: 'Q', deliver_subject: '$MQTT.sub.q', ack_policy: 'explicit' };
    for (const [stream, consumers] of [
      ['S', [queue]],
      ['$MQTT_msgs', [{ ...queue, deliver_subject: 'inbox' }]],
      ['$MQTT_msgs', Array(queuesPerRequestMax + 1).fill(queue)],
    ] as const) {
      const tnatsd_recovery = { action: 'add_queues', server: 'n1', consumers };
      const { error } = await rig.client.tryApi(`STREAM.RESTORE.${stream}`, { tnatsd_recovery });
      assert.match(error.description, /consumers of MQTT sessions/);
    }
  });

  test('only --append lets saved messages reach a device that was not waiting for them', async (t) => {
    const { rig, device } = await backedUp(t);
    await rig.restart('wipe');
    await (await (await device('fan')).subscribe('to/+', 1)).leave();
    const sender = await device('sender', false);
    // The new stream reaches the last saved sequence.
    for (const _ of [1, 2]) await sender.publish('to/fan', 'new', 1);
    await rig.run(
      'backup restore --timeout 10s b',
      /Restored A > S\n.*1 queue would get saved messages.*--append.*exit 1$/s,
    );
    const meter = await device('meter');
    await meter.getsNothing();
    await rig.run('backup restore --timeout 10s --append b', /1 queue will get.*exit 0$/s);
    await meter.getsOnly('to/meter=saved q1');
    await (await device('fan')).getsOnly(
      'to/fan=new q1',
      'to/fan=new q1',
      'to/meter=saved q1',
      'to/lamp=saved q1',
    );
  });

  test('the queues wait for the new messages if the backup has half an exchange with QoS 2', async (t) => {
    const { rig, device } = await backedUp(t);
    const valve = await (await device('valve')).subscribe('to/valve', 2);
    await (await device('sender', false)).publish('to/valve', 'saved', 2);
    valve.send({ cmd: 'pubrec', messageId: (await valve.next('publish')).messageId! });
    await valve.next('pubrel');
    await rig.run('backup create later', /exit 0$/);
    await rig.restart('wipe');
    await (await (await device('fan')).subscribe('to/fan', 1)).leave();
    await (await device('sender', false)).publish('to/fan', 'new', 1);
    await rig.run('backup restore --timeout 10s --append later', /exchange with QoS 2.*exit 1$/s);
    await (await device('fan')).getsOnly('to/fan=new q1');
    await rig.run('backup restore --timeout 10s later', finished);
    await (await device('meter')).getsOnly('to/meter=saved q1');
  });

  test('servers that have lost nothing do not deliver a message again', async (t) => {
    const { rig, device } = await backedUp(t);
    const sender = await device('sender', false);
    await sender.publish('to/meter', 'new', 1);
    const [meter, lamp] = [await device('meter'), await device('lamp')];
    await meter.getsOnly('to/meter=saved q1', 'to/meter=new q1');
    await lamp.getsOnly('to/lamp=saved q1');
    await rig.client.api('STREAM.DELETE.S');
    await rig.run('backup restore b', /Skipped A > \$MQTT_msgs.*Restored A > S.*exit 0$/s);
    await meter.getsNothing();
  });
});
