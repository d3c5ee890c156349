/** deploy/tnatsd@.service with deploy/instances.conf, and the Helm values for several pods on a node. This file stands in for systemd. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { buildHealthz, healthzOptions } from '../../src/monitor/healthz.ts';
import { Query } from '../../src/monitor/query.ts';
import { splitTarget } from '../../src/monitor/router.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { read } from '../documents/blocks.ts';
import { freePort } from '../free-port.ts';
import { eventually } from '../patience.ts';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import { inProject, start } from './programs.ts';

const unit = read('deploy/tnatsd@.service');
const program = [process.execPath, inProject('bin/tnatsd.cjs')];

test('the template has the commands and the protection of the plain unit', () => {
  const shared = (text: string): string[] =>
    text.split('\n').filter((line) => !/^(#|Description=|Environment=|StateDirectory=)/.test(line));
  assert.deepEqual(shared(unit), shared(read('deploy/tnatsd.service')));
});

test('the Helm values tag each pod with its node', () => {
  const { container, config } = parse(read('deploy/helm-values-shared-nodes.yaml'));
  const [name = '', tag = ''] = Object.keys(container.env).sort();
  assert.equal(container.env[name].valueFrom.fieldRef.fieldPath, 'spec.nodeName');
  assert.equal(container.env[tag], `"${config.jetstream.merge.unique_tag}$(${name})"`);
  assert.deepEqual(config.merge.server_tags, [`<< $${tag} >>`]);
});

test('the Helm values schedule all pods beside a tainted node, and let one node be drained', () => {
  const { container, podTemplate } = parse(read('deploy/helm-values.yaml'));
  const spread = podTemplate.topologySpreadConstraints['kubernetes.io/hostname'];
  assert.deepEqual([spread.nodeTaintsPolicy, spread.minDomains], ['Honor', 3]);
  const { config, podDisruptionBudget } = parse(read('deploy/helm-values-shared-nodes.yaml'));
  assert.equal(podDisruptionBudget.merge.spec.maxUnavailable, config.cluster.replicas / 3);
  const [, seconds] = /--wait (\d+)s/.exec(container.merge.lifecycle.preStop.exec.command.at(-1))!;
  assert.equal(podTemplate.merge.spec.terminationGracePeriodSeconds, Number(seconds) + 60);
});

test('the unit and the hook fail after an unsafe stop, and only then', {
  skip: process.platform === 'win32',
}, () => {
  const { container } = parse(read('deploy/helm-values.yaml'));
  const hook: string = container.merge.lifecycle.preStop.exec.command.at(-1);
  const stop = /^ExecStop=\/bin\/sh -c '(.*)'$/m.exec(unit)![1]!.replaceAll('$$', '$');
  const outcomesOf = (script: string): string[] =>
    [0, 1, 2].map((code) => {
      const line = script
        .replace(/\S+ can-stop [^;]*/, `(exit ${code})`)
        .replace(/nats-server -sl=ldm=\S+/, 'printf " stopped"');
      const { status, stdout } = spawnSync('sh', ['-c', line], { encoding: 'utf8' });
      return `${status}${stdout}`;
    });
  assert.deepEqual(outcomesOf(stop), ['0', '1', '0']);
  assert.deepEqual(outcomesOf(hook), ['0 stopped', '1 stopped', '0 stopped']);
  assert.ok(
    Number(/^TimeoutStopSec=(\d+)/m.exec(unit)![1]) > Number(/--wait (\d+)s/.exec(stop)![1]),
  );
});

test('the startup probe passes beside a full disk', async () => {
  const { path } = parse(read('deploy/helm-values.yaml')).container.merge.startupProbe.httpGet;
  const node = (await SimJsCluster.alone()).node('n1');
  node.jetstream!.fullError = 'no space left';
  const statusOf = (target: string): string =>
    buildHealthz(node.program!['context'], healthzOptions(new Query(splitTarget(target).query)))
      .status;
  assert.deepEqual([statusOf('/healthz'), statusOf(path)], ['unavailable', 'ok']);
});

test('instances on three machines share one file, and can-stop checks a machine', {
  skip: process.platform === 'win32',
}, async (t) => {
  const folder = temporaryFolder(t);
  const file = join(folder, 'nats-server.conf');
  const instances: { env: string[]; ports: Record<string, number> }[] = [];
  for (const [host = '', i = ''] of ['1a.example 1', 'b 1', 'c 1', '1a.example 2', 'b 2'].map(
    (one) => one.split(' '),
  )) {
    const ports: Record<string, number> = {
      4: await freePort(),
      6: await freePort(),
      8: await freePort(),
    };
    const env = [...unit.matchAll(/^Environment='?(.*?)'?$/gm)].map(([, line = '']) =>
      line
        .replace(/(\d)22%i/, (_, first: string) => String(ports[first]))
        .replace('%H', host)
        .replace('%i', i)
        .replace('/var/', `${folder}/${host}/`),
    );
    instances.push({ env, ports });
  }
  const config = read('deploy/instances.conf')
    .replace(/10\.0\.0\.(\d):6221/g, (_, n) => `127.0.0.1:${instances[n - 1]!.ports[6]}`)
    .replace(/^ *port: /gm, 'host: "127.0.0.1"\n$&')
    .replace(/\d+GB/g, '10MB');
  writeFileSync(file, config);
  const servers = instances.map(({ env }) => start(t, ['env', ...env, ...program, '-c', file]));
  for (const server of servers) await server.logs(/Server is ready/);
  const urls = instances.map(({ ports }) => `http://127.0.0.1:${ports[8]}`);
  for (const url of urls)
    await eventually('health', async () => (await fetch(`${url}/healthz`)).ok, 60_000);
  // A server is healthy before all others have heard of it.
  await eventually('the other instance of the machine is known', async () =>
    (await (await fetch(`${urls[0]}/stopz?scope=machine`)).text()).includes('"1a.example-2"'),
  );
  const canStop = (...flags: string[]): string => {
    const args = [...instances[0]!.env, ...program, 'can-stop', '-c', file, ...flags];
    const { status, stdout, stderr } = spawnSync('env', args, { encoding: 'utf8' });
    return `${status} ${stdout}${stderr}`;
  };
  assert.match(
    canStop('--machine', '--wait', '30s'),
    /^0 It is safe to stop the machine of 1a.example-1, 1a.example-2\./,
  );
  assert.match(await (await fetch(`${urls[1]}/stopz`)).text(), /it has a permit to stop/);
  process.kill(servers[2]!.pid, 'SIGINT');
  await servers[2]!.exit;
  assert.match(canStop('--wait', '30s'), /^0 It is safe to stop 1a.example-1\./);
  assert.match(
    canStop('--machine'),
    /^1 Do not stop the machine .*\n {2}the meta group.*c-1: it is offline/,
  );

  assert.equal((await fetch(`${urls[0]}/stopz?scope=rack`)).status, 400);
  writeFileSync(file, config.replace('[$MACHINE_TAG]', '[]'));
  process.kill(servers[0]!.pid, 'SIGHUP');
  await servers[0]!.logs(/Reloaded server configuration/);
  assert.match(canStop('--machine'), /^2 .*needs unique_tag, and a matching tag/);
});
