/** The manual's commands and other people's programs, with one server. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { jetstreamManager } from '@nats-io/jetstream';
import { sampleCount } from '../../src/base/test-support/sample.ts';
import { httpPage } from '../documents/blocks.ts';
import { freePort } from '../free-port.ts';
import { logIn, startServer } from '../oidc/issuer.ts';
import { collect } from './api.ts';
import { exampleCommands, exampleConfig, runCommands, shell } from './manual.ts';

async function startExample(t: TestContext, env = {}) {
  const port = await freePort();
  const server = await startServer(t, { text: exampleConfig(port), env }, '-sd', '@DIR@/store');
  return { port, server, nc: await logIn(t, server, { user: 'alice', pass: 'secret' }) };
}

test(`the example and the commands of ${httpPage}`, async (t) => {
  const { port, nc } = await startExample(t);
  const chat = await collect(nc, 'chat.>');
  await runCommands(port, exampleCommands);
  const info = await (await jetstreamManager(nc)).consumers.info('ORDERS', 'billing');
  assert.equal(info.ack_floor.stream_seq, 1);
  assert.equal(chat[0]?.string(), 'hello');
});

test('wget and Python log in when they are asked to', async (t) => {
  const { port } = await startExample(t);
  const url = `http://127.0.0.1:${port}/v1/kvm/buckets/settings/keys`;
  assert.equal(await shell(`wget -q -O - --user alice --password secret ${url}`), '[]');
  const python = `
import urllib.request as u
passwords = u.HTTPPasswordMgrWithDefaultRealm()
passwords.add_password(None, "${url}", "alice", "secret")
print(u.build_opener(u.HTTPBasicAuthHandler(passwords)).open("${url}").read().decode())`;
  assert.equal(await shell(`python3 -c '${python}'`), '[]\n');
});

test('a large object goes up and down in little memory, and the nats CLI reads the same bytes', async (t) => {
  // Without a limit, the cache takes 32 MiB, and V8 keeps 50 to 80 MiB of garbage for as long as it likes.
  const { port, server } = await startExample(t, { GOMEMLIMIT: '256MiB' });
  const kibOf = (name: string): number =>
    Number(
      new RegExp(`${name}:\\s+(\\d+)`).exec(readFileSync(`/proc/${server.pid}/status`, 'utf8'))![1],
    );
  const content = `seq 200000000 | head -c ${sampleCount(300, 1000)}000000`;
  const url = `http://alice:secret@127.0.0.1:${port}/v1/obj/files/gr%C3%B6%C3%9Fe?timeout=60000`;
  // The first object makes the server load and compile code, whatever its size is.
  assert.equal(await shell(`echo small | curl -T - ${url} >&2 && curl ${url}`), 'small\n');
  const before = kibOf('VmRSS');
  const slowly = (script: string) => shell(script, 400_000);
  const sum = await slowly(`${content} | cksum`);
  assert.match(await slowly(`${content} | curl -T - ${url}`), /"digest"/);
  assert.equal(await slowly(`curl ${url} | cksum`), sum);
  const grownMib = (kibOf('VmHWM') - before) / 1024;
  t.diagnostic(`grown by ${grownMib} MiB`);
  assert.ok(grownMib < 85, `${grownMib} MiB`);
  const cli = `HOME=${server.dir} nats -s alice:secret@127.0.0.1:${server.clientPort} --timeout 300s`;
  const copy = `${server.dir}/copy`;
  assert.equal(
    await slowly(`${cli} object get files größe -O ${copy} >&2 && cksum < ${copy}`),
    sum,
  );
});
