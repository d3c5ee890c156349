/** With the same contexts and variables, a command reaches the server and the account that the real `nats` CLI reaches. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { Rig } from './recovery-rig.ts';

test('a command goes where the nats CLI goes', async (t) => {
  const rigs = [await Rig.start(t, { servers: 1 }), await Rig.start(t, { servers: 1 })] as const;
  const [rig] = rigs;
  const [one = '', two = ''] = rigs.map(({ nodes }) => nodes[0]!.url);
  // The only stream of each account says where it is.
  for (const { cluster, nodes } of rigs) {
    for (const account of ['A', 'B']) {
      const name = `${new URL(nodes[0]!.url).port}-${account}`;
      await cluster.client(undefined, account).api(`STREAM.CREATE.${name}`, { name });
    }
  }
  const folder = `${rig.folder}/.config/nats`;
  mkdirSync(`${folder}/context`, { recursive: true });
  writeFileSync(
    `${folder}/context/one.json`,
    JSON.stringify({ url: one, user: 'a', password: 'a' }),
  );
  writeFileSync(
    `${folder}/context/two.json`,
    JSON.stringify({ url: two, user: 'b', password: 'b' }),
  );
  writeFileSync(`${folder}/context.txt`, 'one');
  const cases: [context: string, variables: object][] = [
    ['', {}],
    ['', { NATS_URL: two }],
    ['', { NATS_CONTEXT: 'two' }],
    ['', { NATS_CONTEXT: 'two', NATS_URL: one }],
    ['', { NATS_USER: 'b', NATS_PASSWORD: 'b' }],
    ['', { NATS_USER: 'b' }],
    ['', { NATS_URL: two.replace('//', '//b:b@') }],
    ['', { NATS_URL: two, XDG_CONFIG_HOME: `${rig.folder}/none` }],
    ['one', { NATS_CONTEXT: 'two' }],
    ['two', { NATS_URL: one }],
    ['two', { NATS_USER: 'a', NATS_PASSWORD: 'a' }],
  ];
  const places = new Set<string>();
  for (const [context, variables] of cases) {
    const flags = context === '' ? [] : ['--context', context];
    // The CLI does not look at HOME.
    const env = { XDG_CONFIG_HOME: `${rig.folder}/.config`, NATS_CONTEXT: '', ...variables };
    const cli = `${projectRoot}/.cache/go-bin/nats`;
    const { stdout, stderr } = spawnSync(cli, [...flags, 'stream', 'ls', '--names'], {
      env,
      encoding: 'utf8',
    });
    assert.match(stdout, /^\d+-[AB]\n$/, stderr);
    places.add(stdout);
    const [port, account] = stdout.trim().split('-');
    const expected = RegExp(`^Server: n1 at 127.0.0.1:${port}, account ${account}, from `);
    await rig.run(['repair', 'S', ...flags].join(' '), expected, env);
  }
  assert.equal(places.size, 4);
});
