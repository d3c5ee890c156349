import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { jetstream } from '@nats-io/jetstream';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { startNode } from '../cluster/leaf-servers.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { natsAs, senderSeen } from './clients.ts';
import { accounts, linkedPair, option } from './linked-servers.ts';

for (const link of ['route', 'gateway', 'leaf'] as const) {
  test(`a client of a nats-server behind a ${link} cannot forge a sender`, async (t) => {
    const { near, far } = await linkedPair(t, link, 'nats-server', '');
    const [alice, bob] = [await natsAs(t, far.port, 'alice'), await natsAs(t, near.port, 'bob')];
    const expected = link === 'leaf' ? 'A/edge' : '';
    assert.equal(await senderSeen(alice, bob, 'chat.a'), expected);
    assert.equal(await senderSeen(alice, bob, 'chat.q', { queue: 'workers' }), expected);
    assert.equal(await senderSeen(bob, alice, 'chat.b'), 'A/bob');
  });
}

for (const link of ['route', 'gateway'] as const) {
  test(`a nats-server keeps its ${link} when a reload turns sender_header on`, async (t) => {
    const { near, far, nearText } = await linkedPair(t, link, 'nats-server', '', '');
    const [alice, bob] = [await natsAs(t, far.port, 'alice'), await natsAs(t, near.port, 'bob')];
    assert.equal(await senderSeen(bob, alice, 'chat.a'), 'admin/ROOT');
    await near.reload(`${nearText}\nsender_header: "chat.>"`);
    assert.equal(await senderSeen(bob, alice, 'chat.b'), 'A/bob');
    assert.equal(await senderSeen(alice, bob, 'chat.c'), '');
    assert.doesNotMatch(far.log(), /\[ERR\]/);
  });
}

test('a backup with a message as large as max_payload can be restored', async (t) => {
  const { port } = await startNode(
    t,
    'tnatsd',
    `${accounts}\n${option}, jetstream { store_dir: "@DIR@" }`,
  );
  const nats = (words: string) =>
    promisify(execFile)(
      join(projectRoot, '.cache/go-bin/nats'),
      `-s nats://alice:p@127.0.0.1:${port} stream ${words}`.split(' '),
    );
  const folder = join(temporaryFolder(t), 'backup');
  await nats('add CHAT --subjects chat.room --defaults');
  await jetstream(await natsAs(t, port, 'alice')).publish('chat.room', new Uint8Array(1 << 20));
  for (const words of [`backup CHAT ${folder}`, 'rm CHAT -f', `restore ${folder}`])
    await nats(words);
  assert.equal(JSON.parse((await nats('info CHAT --json')).stdout).state.messages, 1);
});
