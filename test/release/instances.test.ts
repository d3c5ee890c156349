/** deploy/tnatsd@.service with deploy/instances.conf, and the Helm values for several pods on a node. This file stands in for systemd. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { read } from '../documents/blocks.ts';
import { freePort } from '../free-port.ts';
import { eventually } from '../patience.ts';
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
  const { topologySpreadConstraints } = parse(read('deploy/helm-values.yaml')).podTemplate;
  assert.equal(topologySpreadConstraints['kubernetes.io/hostname'].nodeTaintsPolicy, 'Honor');
  const { config, container, podDisruptionBudget, podTemplate } = parse(
    read('deploy/helm-values-shared-nodes.yaml'),
  );
  assert.equal(podDisruptionBudget.merge.spec.maxUnavailable, config.cluster.replicas / 3);
  const [, seconds] = /--wait (\d+)s/.exec(container.merge.lifecycle.preStop.exec.command.at(-1))!;
  assert.equal(podTemplate.merge.spec.terminationGracePeriodSeconds, Number(seconds) + 60);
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
  const canStop = (...flags: string[]): string => {
    const args = [...instances[0]!.env, ...program, 'can-stop', '-c', file, ...flags];
    const { status, stdout, stderr } = spawnSync('env', args, { encoding: 'utf8' });
    return `${status} ${stdout}${stderr}`;
  };
  assert.match(
    canStop('--machine', '--wait', '30s'),
    /^0 It is safe to stop the machine of 1a.example-1, 1a.example-2\./,
  );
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
