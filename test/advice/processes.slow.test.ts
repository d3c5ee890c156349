/** The advice that needs the program's commands, a device or a provider, followed on server processes. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import {
  appendFileSync,
  cpSync,
  mkdirSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import type { Finding, FindingKind } from '../../src/monitor/findings/finding.ts';
import { outcome } from '../auth/callout-service.ts';
import { getJson } from '../conformance/spawned-server.ts';
import { freePort } from '../free-port.ts';
import { lastingDevice } from '../mqtt-device.ts';
import { findingsOf, Issuer, startServer } from '../oidc/issuer.ts';
import { eventually } from '../patience.ts';
import { payloadOf, Rig } from '../recovery/recovery-rig.ts';

async function findingOn(rig: Rig, kind: FindingKind): Promise<Finding | undefined> {
  const document = await getJson(`http://127.0.0.1:${rig.nodes[0]!.ports.http}/findings`);
  return (document as { findings: Finding[] }).findings.find((one) => one.kind === kind);
}

async function reads(rig: Rig, kind: FindingKind, advice: RegExp): Promise<Finding> {
  const found = await rig.cluster.until(kind, () => findingOn(rig, kind), 60_000, 500);
  assert.match(found.remedy, advice);
  return found;
}

const seesEnd = (rig: Rig, kind: FindingKind) =>
  rig.cluster.until(`the end of ${kind}`, async () => !(await findingOn(rig, kind)), 60_000, 500);

const afterShell = (words: string): string =>
  execFileSync('sh', ['-c', `printf '%s ' ${words}`], { encoding: 'utf8' }).trim();

describe('advice on server processes', { concurrency: 2 }, () => {
  test('a damaged stream is restored beside itself, and its loss is accepted, with commands for a shell', async (t) => {
    const rig = await Rig.start(t, { servers: 1 });
    const name = "it's$HOME";
    await rig.client.api(`STREAM.CREATE.${name}`, { name, subjects: ['S'] });
    for (let n = 1; n <= 3; n++) await rig.client.store('S', payloadOf(n));
    await rig.run('backup create backups', /exit 0$/);
    await rig.client.store('S', payloadOf(4));
    const block = join(rig.nodes[0]!.storeDir, 'jetstream/A/streams', name, 'msgs/1.blk');
    await rig.restart('stop', () => {
      writeFileSync(block, readFileSync(block, 'latin1').replace('age 2', 'age ?'), 'latin1');
    });
    const get = (seq: number) => rig.client.tryApi(`STREAM.MSG.GET.${name}`, { seq });
    await get(2);
    const advice = /: tnatsd (restore .*) --backup <dir> --as <name>\. .* run: tnatsd (.*)$/;
    const { remedy } = await reads(rig, 'stream_damaged', advice);
    const [, restore, repair] = advice.exec(remedy)!;
    await rig.run(afterShell(`${restore} --backup backups --as OLD`), /exit 0$/);
    const { message } = await rig.client.api('STREAM.MSG.GET.OLD', { seq: 2 });
    assert.equal(atob(message.data), payloadOf(2));
    await rig.run(afterShell(repair!), /is repaired\.\nexit 0$/);
    await seesEnd(rig, 'stream_damaged');
    for (const n of [1, 3, 4]) assert.equal(atob((await get(n)).message.data), payloadOf(n));
  });

  test('a copy in quarantine is listed and restored', async (t) => {
    const rig = await Rig.start(t, { servers: 1 });
    const { storeDir } = rig.nodes[0]!;
    await rig.fill(3);
    const copy = `${storeDir}/jetstream.quarantine/strays/2026-01-01T000000Z/A/streams/S`;
    await rig.restart('stop', () =>
      cpSync(`${storeDir}/jetstream/A/streams/S`, copy, { recursive: true }),
    );
    await rig.client.api('STREAM.DELETE.S');
    await reads(rig, 'stream_quarantined', /^Run tnatsd store list .* back with tnatsd restore/);
    await rig.run(`store list -sd ${storeDir}`, /A\/streams\/S.*exit 0$/s);
    await rig.run('restore S', /Restored A > S with 3 messages.*exit 0$/s);
    await seesEnd(rig, 'stream_quarantined');
    await rig.assertDelivers(2, 3);
  });

  test('the log gives the reason of a reload that the system account asked for, which is corrected', async (t) => {
    const rig = await Rig.start(t, { servers: 1 });
    await rig.fill(3);
    const log = rig.nodes[0]!.log.join('\n');
    const [file, id] = [/configuration file: (\S+)/, /ID: +(\w+)/].map((one) => one.exec(log)![1]!);
    const reload = () => rig.cluster.client(undefined, 'SYS').ask(`$SYS.REQ.SERVER.${id}.RELOAD`);
    appendFileSync(file!, '\nmax_paylod: 2MB\n');
    await reload();
    await reads(rig, 'reload_failed', /^Read the reason in the log .* correct it, and reload/);
    await rig.untilLogged(/Failed to reload.*max_paylod/);
    writeFileSync(file!, readFileSync(file!, 'utf8').replace('max_paylod', 'max_payload'));
    await reload();
    await seesEnd(rig, 'reload_failed');
    await rig.assertDelivers(2, 3);
  });

  test('a temporary store is moved to a lasting directory', async (t) => {
    const rig = await Rig.start(t, { servers: 1 });
    const node = rig.nodes[0]!;
    const [temporary, lasting] = [join(rig.folder, 'tmp'), join(rig.folder, 'lasting')];
    for (const folder of [temporary, lasting]) mkdirSync(folder);
    await rig.restart('stop', () => {
      node.config = node.config.replace(/^store_dir: .*/m, '#store_dir');
      node.under = ['env', `TMPDIR=${temporary}`];
    });
    await rig.fill(3);
    const { cause } = await reads(rig, 'store_temporary', /^Stop the server, move that folder/);
    await rig.restart('stop', () => {
      renameSync(/temporary folder (\S+),/.exec(cause)![1]!, join(lasting, 'jetstream'));
      node.config = node.config.replace('#store_dir', `store_dir: "${lasting}"`);
    });
    assert.equal(await findingOn(rig, 'store_temporary'), undefined);
    await rig.assertDelivers(2, 3);
  });

  /** The finding is about the last hour. A restart forgets it, so the test does not have to wait. */
  test('max_payload is raised for the message of an MQTT device', async (t) => {
    const port = await freePort();
    const own = (): string => `max_payload: 2000, mqtt { listen: "127.0.0.1:${port}" }`;
    const rig = await Rig.start(t, { servers: 1, own });
    const node = rig.nodes[0]!;
    const picture = 'x'.repeat(3000);
    const connect = async (name: string) => {
      const device = (await lastingDevice(port, name))!;
      t.after(() => device.client.endAsync(true));
      return device;
    };
    await (await connect('archive')).client.subscribeAsync('picture', { qos: 1 });
    (await connect('camera')).client.publish('picture', picture, { qos: 1 }, () => {});
    await reads(rig, 'mqtt_drops_messages', /^Raise max_payload/);
    await rig.restart('stop', () => {
      node.config = node.config.replace('max_payload: 2000', 'max_payload: 4000');
    });
    await (await connect('camera')).client.publishAsync('picture', picture, { qos: 1 });
    const { received } = await connect('archive');
    await eventually('the picture', () => received.includes(picture));
    assert.equal(await findingOn(rig, 'mqtt_drops_messages'), undefined);
  });

  test('a provider that fails is fixed, and the server finds out by itself', async (t) => {
    const issuer = await Issuer.start(t);
    const server = await startServer(t, issuer.config());
    const login = () => outcome(server.clientPort, { auth_token: issuer.token() });
    assert.equal(await login(), 'ok');
    issuer.fault = (_request, response) => response.writeHead(503).end();
    await server.reload();
    const first = async () => (await findingsOf(server))[0] as Finding | undefined;
    const { kind, remedy } = await eventually('the finding', first);
    assert.equal(kind, 'oidc_unreachable');
    assert.match(remedy, /^Check the provider.*tries again every ten seconds/);
    issuer.fault = undefined;
    await eventually('its end', async () => (await first()) === undefined, 60_000);
    assert.equal(await login(), 'ok');
  });
});
