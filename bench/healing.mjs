// Measures how long one of three servers needs to have everything again, while publishing goes on: from its start until
// /healthz is ok and its own store has all that the leader had at that start. It has missed messages, or has lost its disk.
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freshStore, lastingPort, startServer } from './servers.mjs';

const patienceMs = 300_000;

async function startNodes(arm, store) {
  const nodes = [];
  for (let i = 0; i < 3; i++) {
    nodes.push({
      name: `n${i}`,
      route: await lastingPort(),
      http: await lastingPort(),
      store: join(store, `n${i}`),
    });
  }
  const routes = nodes.map(({ route }) => `nats://127.0.0.1:${route}`).join(', ');
  for (const node of nodes) {
    const config =
      `server_name: ${node.name}\nhttp: "127.0.0.1:${node.http}"\n${arm.config(node)}` +
      `cluster { name: bench, listen: "127.0.0.1:${node.route}", routes: [${routes}] }`;
    node.start = async (startMs) => (node.server = await startServer(arm, { config, startMs }));
  }
  return nodes;
}

async function ask({ http }, path) {
  const answer = await fetch(`http://127.0.0.1:${http}${path}`).catch(() => undefined);
  return answer?.json();
}

async function stateOf(node) {
  const { account_details } = (await ask(node, '/jsz?streams=true')) ?? {};
  return account_details?.[0]?.stream_detail?.[0]?.state;
}

const isHealthy = async (node) => (await ask(node, '/healthz'))?.status === 'ok';

async function until(node, isWell, everyMs) {
  for (
    const endMs = performance.now() + patienceMs;
    performance.now() < endMs;
    await sleep(everyMs)
  ) {
    if (await isWell()) return;
  }
  throw new Error(`${node.name} has not caught up\n${node.server.log()}`);
}

function untilHealed(node, messages) {
  return until(
    node,
    async () => (await stateOf(node))?.messages >= messages && isHealthy(node),
    25,
  );
}

/** Linux only. */
function peakBytesOf({ server }) {
  const status =
    process.platform === 'linux' ? readFileSync(`/proc/${server.pid}/status`, 'utf8') : '';
  return Number(/VmHWM:\s*(\d+)/.exec(status)?.[1] ?? 0) * 1024;
}

/** `generate(server, load, flags, stop)` runs the load generator, until the promise `stop` resolves if there is one. */
export async function measureHealing({ storeParent }, { losesDisk }, arm, work, generate) {
  const store = freshStore(storeParent);
  const nodes = await startNodes(arm, store.path);
  const [leader, , away] = nodes;
  try {
    for (const node of nodes) await node.start();
    const first = { ...leader.server, peers: [] };
    await generate(first, 'js-fill', { count: 1 });
    await untilHealed(away, 1);
    await away.server.stop();
    if (losesDisk) rmSync(away.store, { recursive: true });
    await generate(first, 'js-fill', work);
    return await timeReturn(leader, away, (stop) =>
      generate(first, 'js-trickle', { rate: 200 }, stop),
    );
  } finally {
    for (const node of nodes) await node.server?.stop();
    store.remove();
  }
}

/** From the start of all three servers, after an orderly stop, until all are healthy; and what they take at rest before. */
export async function measureRestart({ storeParent }, _row, arm, work, generate) {
  const store = freshStore(storeParent);
  const nodes = await startNodes(arm, store.path);
  const onAll = (step) => Promise.all(nodes.map(step));
  try {
    await onAll((node) => node.start());
    const first = { ...nodes[0].server, peers: nodes.slice(1).map(({ server }) => server.pid) };
    await generate(first, 'js-make-both', work);
    const { cores, rss } = await generate(first, 'js-idle', { streams: 0 });
    await onAll((node) => node.server.stop(patienceMs));
    const beganMs = performance.now();
    await onAll((node) => node.start(patienceMs));
    await onAll((node) => until(node, () => isHealthy(node), 500));
    return { healed_ms: performance.now() - beganMs, cores, rss };
  } finally {
    await onAll((node) => node.server?.stop(0));
    store.remove();
  }
}

async function timeReturn(leader, away, trickle) {
  const healed = (async () => {
    await sleep(500);
    const { messages } = await stateOf(leader);
    const beganMs = performance.now();
    await away.start();
    await untilHealed(away, messages);
    return performance.now() - beganMs;
  })();
  const [healedMs, { p50_us, p99_us }] = await Promise.all([healed, trickle(healed)]);
  return {
    healed_ms: healedMs,
    p50_us,
    p99_us,
    peak_rss: peakBytesOf(away),
    leader_peak_rss: peakBytesOf(leader),
  };
}
