/** The last member of a shared subscription leaves while the next one joins on another server. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type ConsumerConfig, ConsumerRequests } from '../../src/mqtt/stored/consumer-requests.ts';
import { sleep } from '../../src/platform/waits.ts';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import { TimedDevice } from '../sim/timing/timed-device.ts';
import { TimedPeer } from '../sim/timing/timed-peer.ts';

/** The deletion of a consumer waits for `hold`, as if the request were held up on its route. */
async function start(t: TestContext, hold: (cluster: SimJsCluster) => Promise<void>) {
  const cluster = await SimJsCluster.start({ own: () => 'mqtt { port: 1883 }' });
  const { platform } = cluster;
  const { delete: remove } = ConsumerRequests.prototype;
  t.mock.method(
    ConsumerRequests.prototype,
    'delete',
    async function (this: ConsumerRequests, config: ConsumerConfig) {
      await hold(cluster);
      await remove.call(this, config);
    },
  );
  const hears = (device: TimedDevice, cmd: Parameters<TimedDevice['heard']>[0]) =>
    cluster.until(`a ${cmd}`, () => device.heard(cmd).length > 0, 60_000, 1);
  const connect = async (index: number): Promise<TimedDevice> => {
    const to = { address: cluster.nodes[index]!.address, port: 1883 };
    const peer = new TimedPeer({ platform, log: [] }, platform.network.dial('10.0.9.1', to));
    const device = new TimedDevice(peer, { username: 'a', password: 'a' });
    await hears(device, 'connack');
    return device;
  };
  /** A member on the first server, and a device on the second that publishes a job as soon as it has joined. */
  const prepare = async (topic: string) => {
    const [last, next] = [await connect(0), await connect(1)];
    await hears(last.subscribe(`$share/g/${topic}`, 1), 'suback');
    const join = async (): Promise<void> => {
      next.subscribe(`$share/g/${topic}`, 1);
      await hears(next, 'suback');
      next.publish(topic, 'job', 1);
      await hears(next, 'puback');
    };
    const jobs = () => next.heard().map(({ payload }) => `${payload}`);
    return { leave: () => last.send({ cmd: 'disconnect' }), join, jobs };
  };
  const notices = async (): Promise<unknown> => {
    const request = { subjects_filter: '$MQTT.sess.left.>' };
    return (await cluster.client().api('STREAM.INFO.$MQTT_sess', request)).state.subjects;
  };
  return { cluster, prepare, notices };
}

test('the new member gets all that is published after its SUBACK, at whichever step it joins', async (t) => {
  const { cluster, prepare, notices } = await start(t, ({ platform }) =>
    sleep(platform.timers, 20),
  );
  const lost: number[] = [];
  for (let joinMs = 0; joinMs < 50; joinMs += 2) {
    const { leave, join, jobs } = await prepare(`t${joinMs}`);
    leave();
    await cluster.sleep(joinMs);
    await join();
    await cluster.sleep(100);
    if (jobs().length !== 1) lost.push(joinMs);
  }
  assert.deepEqual(lost, []);
  assert.equal(await notices(), undefined);
});

test('a deletion that never ends holds up a new member for three times js_api_timeout', async (t) => {
  const { cluster, prepare, notices } = await start(t, () => new Promise(() => {}));
  const { leave, join, jobs } = await prepare('t');
  leave();
  await cluster.sleep(100);
  const beganMs = cluster.time.nowMs();
  await join();
  assert.equal(Math.floor((cluster.time.nowMs() - beganMs) / 1000), 15);
  await cluster.sleep(100);
  assert.deepEqual([jobs(), await notices()], [['job'], undefined]);
});
