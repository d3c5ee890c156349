// Measures what many MQTT devices cost a server: processor time, memory, and how long a bystander waits for PINGRESP.
// mosquitto is measured too, if it is installed. Linux only.
import { spawn, spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import net from 'node:net';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePort, freshStore, own, startServer, stopChild } from './servers.mjs';

const patienceMs = 300_000;
/** Devices whose TCP handshake is under way: more would overflow the backlog of a listener. */
const diallingMax = 100;
const env = { ...process.env, PATH: `${process.env.PATH}:/usr/sbin` };

export function mosquittoArms() {
  const isThere = spawnSync('mosquitto', ['-h'], { env }).error === undefined;
  return isThere ? [{ id: 'mosquitto', label: 'mosquitto', isMosquitto: true }] : [];
}

export async function startMosquitto(store) {
  const [port, file] = [await freePort(), join(store, 'mosquitto.conf')];
  const lines = [
    `listener ${port} 127.0.0.1`,
    `user ${userInfo().username}`,
    'allow_anonymous true',
    'set_tcp_nodelay true',
  ];
  writeFileSync(
    file,
    [
      ...lines,
      'persistence true',
      `persistence_location ${store}/`,
      'connection_messages false',
      '',
    ].join('\n'),
  );
  const child = own(spawn('mosquitto', ['-c', file], { env, stdio: 'ignore' }));
  return { pid: child.pid, mqtt: `127.0.0.1:${port}`, stop: (ms) => stopChild(child, ms) };
}

function start(arm, store) {
  if (arm.isMosquitto) return startMosquitto(store);
  const config = `jetstream { store_dir: ${JSON.stringify(store)}, limits { default_max_consumers: -1 } }\n`;
  return startServer(arm, { config, mqtt: true, startMs: patienceMs });
}

const field = (text) => [0, text.length, ...Buffer.from(text)];
const packet = (first, ...body) => Buffer.from([first, body.length, ...body]);

/** A device of MQTT 3.1.1 that sends one short packet at a time, and waits for the answer. */
class Device {
  static async dial({ mqtt }) {
    for (const endMs = performance.now() + patienceMs; ; await sleep(20)) {
      const socket = net.connect({
        host: '127.0.0.1',
        port: Number(mqtt.split(':')[1]),
        noDelay: true,
      });
      const error = await new Promise((resolve) =>
        socket.once('connect', resolve).on('error', resolve),
      );
      if (error === undefined) return new Device(socket);
      if (error.code !== 'ECONNREFUSED' || performance.now() > endMs) throw error;
    }
  }

  constructor(socket) {
    this.socket = socket;
    socket.on('data', (bytes) => this.onAnswer?.(bytes)).on('close', () => this.onAnswer?.([]));
  }

  async ask(bytes, isRight) {
    this.socket.write(bytes);
    const answer = await new Promise((resolve) => (this.onAnswer = resolve));
    if (!isRight(answer))
      throw new Error(`[${[...answer]}] answers a packet of type ${bytes[0] >> 4}`);
  }

  connect(id, isPresent = false) {
    const hello = packet(0x10, ...field('MQTT'), 4, 0, 0, 0, ...field(id));
    return this.ask(hello, (answer) => answer[2] === Number(isPresent) && answer[3] === 0);
  }

  subscribe(filter, qos) {
    return this.ask(packet(0x82, 0, 1, ...field(filter), qos), (answer) => answer[4] === qos);
  }
}

/** All dial, and each does `work` as soon as it has a socket. */
async function withEach(server, count, devices, work) {
  const working = [];
  const dialOn = async (first) => {
    for (let i = first; i < count; i += diallingMax) {
      const device = await Device.dial(server);
      devices.push(device);
      working.push(work(device, i).catch((error) => error));
    }
  };
  await Promise.all(Array.from({ length: diallingMax }, (_, first) => dialOn(first)));
  const failure = (await Promise.all(working)).find((error) => error !== undefined);
  if (failure !== undefined) throw failure;
}

/** Resolves with the longest wait for PINGRESP, in milliseconds, until `work` is done. */
async function besides(bystander, work) {
  let isDone = false;
  let longest = 0;
  const done = work.finally(() => (isDone = true));
  done.catch(() => {});
  while (!isDone) {
    const sentMs = performance.now();
    await bystander.ask(packet(0xc0), (answer) => answer[0] === 0xd0);
    longest = Math.max(longest, performance.now() - sentMs);
    await sleep(10);
  }
  await done;
  return longest;
}

function usageOf({ pid }) {
  const [user, system] = readFileSync(`/proc/${pid}/stat`, 'utf8')
    .split(') ')[1]
    .split(' ')
    .slice(11);
  const kib = /VmRSS:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))[1];
  return { cpu_ms: (Number(user) + Number(system)) * 10, rss: Number(kib) * 1024 };
}

/**
 * `devices` begin lasting sessions with a filter of QoS 1, and come back at once after a restart, whose start counts. Or
 * one device sends `subscribes`, each after the answer to the last.
 */
export async function measureDevices({ storeParent }, _row, arm, { devices: count, subscribes }) {
  const store = freshStore(storeParent);
  const devices = [];
  const enter = async (id, isPresent) => {
    devices.push(await Device.dial(server));
    await devices.at(-1).connect(id, isPresent);
    return devices.at(-1);
  };
  let server = await start(arm, store.path);
  try {
    const bystander = await enter('bystander');
    if (subscribes !== undefined) {
      const device = await enter('subscriber');
      const before = usageOf(server);
      const subscribeAll = async () => {
        for (let i = 0; i < subscribes; i++) await device.subscribe(`entity/${i}/state`, 0);
      };
      const waitMs = await besides(bystander, subscribeAll());
      return { cpu_ms: usageOf(server).cpu_ms - before.cpu_ms, wait_ms: waitMs };
    }
    for (let first = 0; first < count; first += diallingMax) {
      await withEach(server, Math.min(diallingMax, count - first), devices, async (device, i) => {
        const id = `device-${first + i}`;
        await device.connect(id);
        await device.subscribe(`${id}/commands`, 1);
      });
    }
    await server.stop(patienceMs);
    for (const { socket } of devices.splice(0)) socket.destroy();
    server = await start(arm, store.path);
    const waitMs = await besides(
      await enter('bystander', true),
      withEach(server, count, devices, (device, i) => device.connect(`device-${i}`, true)),
    );
    return { ...usageOf(server), wait_ms: waitMs };
  } finally {
    await server.stop(0);
    for (const { socket } of devices) socket.destroy();
    store.remove();
  }
}
