/**
 * The image in a pod of the official Helm chart, with this file in the place of the kubelet. NATS_CHART names the chart for
 * `helm template`, and then needs helm and kubernetes-validate. Without it the pod is the one that chart 2.14 was seen to make.
 */
import assert from 'node:assert/strict';
import { chmodSync, chownSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { parse, parseAllDocuments } from 'yaml';
import { tnatsdVersion } from '../../src/base/version.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { type Image, startContainer } from './container.ts';
import { inProject, run } from './programs.ts';

const valuesFile = inProject('deploy/helm-values.yaml');
const values = parse(readFileSync(valuesFile, 'utf8'));
const pidFile = '/var/run/nats/nats.pid';

const pod = {
  image: `registry.example.com/tnatsd:${tnatsdVersion}`,
  args: ['--config', '/etc/nats-config/nats.conf'],
  mounts: ['/etc/nats-config', '/var/run/nats', '/data'],
  probes: [
    values.container.merge.startupProbe.httpGet.path,
    '/healthz?js-server-only=true',
    '/healthz?js-enabled-only=true',
  ],
  preStop: values.container.merge.lifecycle.preStop.exec.command as string[],
  security: values.podTemplate.merge.spec.securityContext,
  readOnly: [true, true],
};

const plainConfig = `{
  server_name: $SERVER_NAME, http_port: 8222, pid_file: "${pidFile}", jetstream { store_dir: "/data" }
  lame_duck_grace_period: "5s", lame_duck_duration: "30s"
}`;

/** What the chart makes of the values, checked against the schemas of Kubernetes. */
function render(t: TestContext, chart: string, ...flags: string[]) {
  const file = join(temporaryFolder(t), 'all.yaml');
  const text = run(['helm', 'template', 'nats', chart, '-f', valuesFile, ...flags]);
  writeFileSync(file, text);
  run(['kubernetes-validate', '--strict', file]);
  const all = parseAllDocuments(text).map((document) => document.toJS());
  const find = (kind: string) => all.find((one) => one?.kind === kind);
  return {
    spec: find('StatefulSet').spec.template.spec,
    config: find('ConfigMap').data['nats.conf'],
  };
}

function configOfChart(t: TestContext, chart: string): string {
  const file = join(temporaryFolder(t), 'cluster.conf');
  writeFileSync(file, render(t, chart, '--set', 'config.cluster.enabled=true').config);
  run(['env', 'SERVER_NAME=nats-0', inProject('bin/nats-server.cjs'), '-t', '-c', file]);
  const { spec, config } = render(t, chart);
  const [nats, reloader] = spec.containers;
  assert.equal(spec.topologySpreadConstraints[0].nodeTaintsPolicy, 'Honor');
  assert.equal(spec.topologySpreadConstraints[0].minDomains, 3);
  assert.match(config, /"max_file_store": 8192Mi/);
  assert.equal(spec.topologySpreadConstraints[0].topologyKey, 'kubernetes.io/hostname');
  assert.deepEqual(pod, {
    image: nats.image,
    args: nats.args,
    mounts: nats.volumeMounts.map((mount: { mountPath: string }) => mount.mountPath),
    probes: ['startup', 'readiness', 'liveness'].map((kind) => nats[`${kind}Probe`].httpGet.path),
    preStop: nats.lifecycle.preStop.exec.command,
    security: spec.securityContext,
    readOnly: [nats, reloader].map((one) => one.securityContext.readOnlyRootFilesystem),
  });
  return config;
}

function volumeOfPod(t: TestContext): string {
  const folder = temporaryFolder(t);
  chownSync(folder, 0, pod.security.fsGroup);
  chmodSync(folder, 0o2770);
  return folder;
}

export async function checkPod(t: TestContext, image: Image): Promise<void> {
  assert.equal(values.container.image.fullImageName, pod.image);
  const config = process.env.NATS_CHART ? configOfChart(t, process.env.NATS_CHART) : plainConfig;
  const volumes = Object.fromEntries(pod.mounts.map((path) => [path, volumeOfPod(t)]));
  const file = join(volumes['/etc/nats-config']!, 'nats.conf');
  writeFileSync(file, config);
  const user = `${pod.security.runAsUser}:${pod.security.runAsGroup}`;
  const nats = await startContainer(t, image, {
    args: pod.args,
    env: ['SERVER_NAME=nats-0'],
    user,
    volumes,
  });
  for (const path of pod.probes) assert.deepEqual(nats.get(path), { status: 'ok' });

  // As the reloader does.
  writeFileSync(file, config.replace('{', '{ max_payload: 1234'));
  nats.exec('sh', '-c', `kill -HUP $(cat ${pidFile})`);
  await nats.logs(/Reloaded server configuration/);
  const client = nats.talk('PING\r\n');
  await client.logs(/"server_name":"nats-0".*"max_payload":1234.*PONG/s);

  assert.match(nats.exec(...pod.preStop), /It is safe to stop nats-0/);
  await client.logs(/"ldm":true/);
  process.kill(nats.pid, 'SIGTERM');
  await nats.logs(/Closing existing clients/);
  assert.equal(await nats.exit, 0);
}
