/**
 * The servers of a running cluster are replaced one by one, from nats-server to tnatsd and back, while clients ask
 * and answer. Who answers moves when its server says that it goes (lame duck mode), as applications do; who asks
 * does nothing but reconnect. Every request must be answered, but those whose own connection closed meanwhile.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import { startTarget, type Target, type TargetKind } from '../conformance/target.ts';
import { freePort } from '../free-port.ts';

const size = 3;
const requesters = 3;
const answerMs = 2000;

interface Place {
  readonly client: number;
  readonly route: number;
}

function start(places: readonly Place[], at: number, kind: TargetKind): Promise<Target> {
  const routes = places.map(({ route }) => `"nats://127.0.0.1:${route}"`).join(', ');
  const { client, route } = places[at]!;
  const text = `server_name: n${at}
    lame_duck_grace_period: "500ms"
    cluster { name: R, listen: "127.0.0.1:${route}", routes: [${routes}] }\n`;
  return startTarget(kind, { text, flags: ['-a', '127.0.0.1', '-p', String(client)] });
}

/** They reconnect for ever, so one that is left open would keep the process alive. */
const connections: NatsConnection[] = [];

async function join(servers: string[]): Promise<NatsConnection> {
  const nc = await connect({ servers, maxReconnectAttempts: -1, reconnectTimeWait: 50 });
  connections.push(nc);
  return nc;
}

/** Answers, always on a server that stays. */
async function answer(servers: string[], stopped: () => boolean): Promise<void> {
  let current: NatsConnection | undefined;
  while (!stopped()) {
    const next = await join(servers);
    next.subscribe('ask', { queue: 'q', callback: (_error, msg) => void msg.respond(msg.data) });
    await next.flush();
    // The others need to hear of the new one before the old one leaves.
    await sleep(200);
    await current?.drain().catch(() => {});
    current = next;
    for await (const { type } of next.status()) if (type === 'ldm' || stopped()) break;
  }
  await current?.close();
}

interface Tally {
  answered: number;
  excused: number;
  readonly lost: string[];
}

/** Asks one after the other. */
async function ask(nc: NatsConnection, tally: Tally, stopped: () => boolean): Promise<void> {
  let closedMs = 0;
  void (async () => {
    for await (const { type } of nc.status()) if (type === 'disconnect') closedMs = Date.now();
  })();
  while (!stopped()) {
    const beganMs = Date.now();
    try {
      await nc.request('ask', 'x', { timeout: answerMs });
      tally.answered++;
    } catch (error) {
      if (closedMs >= beganMs) tally.excused++;
      else
        tally.lost.push(
          `${new Date(beganMs).toISOString()} at ${nc.getServer()}: ${String(error)}`,
        );
    }
  }
  await nc.close();
}

test('the servers of a cluster are replaced one by one, and back, and clients only reconnect', {
  timeout: 180_000,
}, async (t) => {
  const places = await Promise.all(
    Array.from({ length: size }, async () => ({
      client: await freePort(),
      route: await freePort(),
    })),
  );
  const urls = places.map(({ client }) => `127.0.0.1:${client}`);
  const targets = await Promise.all(places.map((_, at) => start(places, at, 'nats-server')));
  t.after(() => Promise.all(targets.map((target) => target.stop())));
  await sleep(1000);
  let over = false;
  const stopped = (): boolean => over;
  t.after(() => {
    over = true;
    return Promise.all(connections.map((nc) => nc.close()));
  });
  const tally: Tally = { answered: 0, excused: 0, lost: [] };
  const clients = [answer(urls, stopped), answer(urls, stopped)];
  await sleep(1000);
  // They are connected before the first server leaves, because a server that is leaving may accept a connection and never greet it.
  for (let i = 0; i < requesters; i++) clients.push(ask(await join(urls), tally, stopped));
  for (const kind of ['tnatsd', 'nats-server'] as const) {
    for (let at = 0; at < size; at++) {
      targets[at]!.signal('SIGUSR2');
      await targets[at]!.exited;
      await targets[at]!.stop();
      targets[at] = await start(places, at, kind);
      await sleep(1500);
    }
  }
  over = true;
  t.diagnostic(JSON.stringify(tally));
  assert.deepEqual(tally.lost, []);
  assert.ok(tally.answered > 1000 && tally.excused < 100, JSON.stringify(tally));
  // Those who answer wait for a word of their server.
  for (const target of targets) target.signal('SIGUSR2');
  await Promise.all(clients.slice(2));
});
