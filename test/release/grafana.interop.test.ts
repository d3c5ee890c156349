/** Every query of the Grafana dashboard, put to a real Prometheus that scrapes a cluster of three. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, type TestContext, test } from 'node:test';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { getJson, SpawnedServer, temporaryFolder } from '../conformance/spawned-server.ts';
import { freePort } from '../free-port.ts';
import { eventually, until } from '../patience.ts';
import { inProject, start } from './programs.ts';

interface Panel {
  title: string;
  targets: { expr: string; legendFormat?: string }[];
}
interface Series {
  metric: Record<string, string>;
  value: [number, string];
}

const { panels }: { panels: Panel[] } = JSON.parse(
  readFileSync(inProject('deploy/grafana-dashboard.json'), 'utf8'),
);
const folder = temporaryFolder({ after });
const threePorts = () => Promise.all([freePort(), freePort(), freePort()]);

/** Resolves with a port for clients. */
async function startCluster(t: TestContext, monitors: number[]): Promise<number> {
  const routes = (await threePorts()).map((port) => `nats://127.0.0.1:${port}`);
  const servers = routes.map((route, i) =>
    SpawnedServer.start(t, [
      ...['-a', '127.0.0.1', '-p', '-1', '-m', `${monitors[i]}`, '-js', '-sd', `${folder}/${i}`],
      ...['-n', `n${i}`, '--cluster_name', 'c', '--cluster', route, '--routes', routes.join()],
    ]),
  );
  for (const port of monitors)
    await eventually('health', () => getJson(`http://127.0.0.1:${port}/healthz`));
  return servers[0]!.port();
}

/** Five messages, of which one is delivered and not acknowledged. */
async function fill(t: TestContext, port: number): Promise<void> {
  const client = await connect({ port, reconnect: false });
  t.after(() => client.close());
  const manager = await jetstreamManager(client);
  await eventually('the stream', () =>
    manager.streams.add({ name: 'S', num_replicas: 3 }).catch(() => false),
  );
  await manager.consumers.add('S', { durable_name: 'C', ack_policy: 'explicit' });
  for (let i = 0; i < 5; i++) await manager.jetstream().publish('S', 'hi');
  await (await manager.jetstream().consumers.get('S', 'C')).next();
}

async function startPrometheus(t: TestContext, monitors: number[]) {
  const targets = monitors.map((port) => `127.0.0.1:${port}`);
  const job = { job_name: 'nats', scrape_interval: '1s', static_configs: [{ targets }] };
  writeFileSync(join(folder, 'config'), JSON.stringify({ scrape_configs: [job] }));
  const address = `127.0.0.1:${await freePort()}`;
  const paths = [`--config.file=${folder}/config`, `--storage.tsdb.path=${folder}/data`];
  await start(t, ['prometheus', ...paths, `--web.listen-address=${address}`]).logs(
    /ready to receive/,
  );
  return async (expr: string): Promise<Series[]> => {
    const query = expr
      .replaceAll('$instance', targets.join('|'))
      .replace(/\$__(range|rate_interval)/g, '1m');
    const response = await fetch(
      `http://${address}/api/v1/query?query=${encodeURIComponent(query)}`,
    );
    assert.equal(response.status, 200, query);
    return ((await response.json()) as { data: { result: Series[] } }).data.result;
  };
}

/** Replicas must not count three times. */
const known = {
  Servers: '3',
  'Unhealthy servers': '0',
  Clients: '1',
  'Consumers: not yet delivered': '4',
  'Consumers: not acknowledged': '1',
  'Stream replicas that are behind': '0,0,0',
};

test('each panel has numbers, and the labels of its legend', async (t) => {
  const monitors = await threePorts();
  const ask = await startPrometheus(t, monitors);
  await fill(t, await startCluster(t, monitors));
  for (const { expr, legendFormat = '' } of panels.flatMap(({ targets }) => targets)) {
    const { metric, value } = await eventually(expr, async () => (await ask(expr))[0]);
    assert.ok(Number.isFinite(Number(value[1])), expr);
    for (const label of legendFormat.match(/\w+(?=}})/g) ?? []) assert.ok(label in metric, expr);
  }
  for (const [title, expected] of Object.entries(known)) {
    const { expr } = panels.find((panel) => panel.title === title)!.targets[0]!;
    await until(
      () => ask(expr),
      (all) => all.map(({ value }) => value[1]).join() === expected,
    );
  }
});
