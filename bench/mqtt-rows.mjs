// The rows of MQTT 3.1.1. MQTT keeps its sessions in JetStream, so every server has a store and the arms are those of
// jetstream-rows.mjs; at QoS 0, where no message is stored, without the one that syncs less often.

const row = (name, title, flags, guess, more = {}) => ({
  name,
  group: 'mqtt',
  title,
  load: 'mqtt',
  flags: { size: 128, ...flags },
  guess,
  jetstream: true,
  mqtt: true,
  storesNothing: !flags.qos,
  longer: flags.qos ? 3 : 1,
  fresh: true,
  smoke: false,
  metric: 'rate',
  unit: 'perSecond',
  goals: [{ arm: 'tested', over: 'reference', least: flags.qos ? 1 : 1.2 }],
  ...more,
});

const audiences = [
  ['pub', 'publish only', 0],
  ['1:1', '1 subscriber', 1],
  ['1:4', '4 subscribers', 4],
];

const betweenDevices = [0, 1].flatMap((qos) =>
  audiences.map(([name, title, subscribers]) =>
    row(
      `mqtt${qos}-${name}`,
      `QoS ${qos}, ${title}`,
      { qos, subscribers },
      qos ? 10_000 : 200_000,
      {
        smoke: qos === 1 && subscribers === 4,
      },
    ),
  ),
);

const fromNats = audiences.slice(1).map(([name, title, subscribers]) =>
  row(`mqtt-nats-${name}`, `NATS to MQTT, ${title}`, { subscribers }, 200_000, {
    load: 'nats-mqtt',
  }),
);

const idle = row('mqtt-idle', 'memory, 10,000 idle devices', { connections: 10_000 }, undefined, {
  load: 'mqtt-hold',
  quick: { connections: 50, seconds: 0.2 },
  metric: 'rss',
  lower: true,
  unit: 'mebibytes',
  rounds: 3,
  goals: [{ arm: 'tested', over: 'reference', least: 1 }],
});

const costs = {
  cpu: { metric: 'cpu_ms', unit: 'milliseconds', title: 'processor time' },
  mem: { metric: 'rss', unit: 'mebibytes', title: 'memory' },
  wait: {
    metric: 'wait_ms',
    unit: 'milliseconds',
    title: 'longest wait of a bystander',
    goals: [],
    limit: 100,
  },
};

/** See many-devices.mjs. */
const costRow = (name, title, work, quickWork, cost) =>
  row(name, '', {}, undefined, {
    load: 'devices',
    work,
    quickWork,
    lower: true,
    rounds: 3,
    goals: [{ arm: 'tested', over: 'reference', least: 1 }],
    ...cost,
    title: `${cost.title}, ${title}`,
  });

const returning = [2000, 20_000].flatMap((devices) =>
  Object.entries(costs).map(([name, cost]) =>
    costRow(
      `mqtt-back${devices / 1000}k-${name}`,
      `restart with ${devices.toLocaleString('en')} sessions that come back`,
      { devices },
      { devices: 20 },
      cost,
    ),
  ),
);

const subscribing = costRow(
  'mqtt-subscribe',
  '1,000 single SUBSCRIBEs',
  { subscribes: 1000 },
  { subscribes: 10 },
  costs.cpu,
);

export const mqttRows = [...betweenDevices, ...fromNats, idle, ...returning, subscribing];
