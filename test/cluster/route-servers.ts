/** Clusters of servers, ours and real ones, in every way that routes can be configured; and what must cross them. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { Peer } from '../accounts/peer.ts';
import { certsDir, type TargetKind } from '../conformance/target.ts';
import { freePort } from '../free-port.ts';
import { type Node, probeFrames, reach, startNode, until } from './leaf-servers.ts';

/** Lines of the `cluster` block, by what they show. */
export const variants = {
  plain: '',
  tls: `tls { cert_file: "${certsDir}/server.pem", key_file: "${certsDir}/server-key.pem"
    ca_file: "${certsDir}/ca.pem" }`,
  compressed: 'compression: s2_fast',
  'compressed well': 'compression: s2_best',
  pinned: 'accounts: [A], compression: off',
  'no pool': 'pool_size: -1',
  login: 'authorization { user: route, password: secret }',
} as const;
export type Variant = keyof typeof variants;

const accounts = `
  accounts {
    A { users: [ { user: a, password: p } ], exports: [ { stream: "pub.>" }, { service: "svc.>" } ] }
    B { users: [ { user: b, password: p } ]
        imports: [ { stream: { account: A, subject: "pub.>" } }, { service: { account: A, subject: "svc.>" } } ] }
    SYS { users: [ { user: sys, password: p } ] }
  }
  system_account: SYS
`;

/** One server; `seeds` are ports of others. */
export function clusterText(
  name: string,
  port: number,
  seeds: readonly number[],
  lines: string = variants.plain,
): string {
  const login = lines.includes('authorization') ? 'route:secret@' : '';
  const routes = seeds.map((seed) => `"nats://${login}127.0.0.1:${seed}"`);
  return `server_name: ${name}
    ${accounts}
    cluster { name: C, listen: "127.0.0.1:${port}", routes: [${routes.join(', ')}]
      ${lines}
    }`;
}

/** Each server knows the first one only. */
export async function startCluster(
  t: TestContext,
  kinds: readonly TargetKind[],
  variant: Variant,
): Promise<Node[]> {
  const seed = await freePort();
  const nodes: Node[] = [];
  for (const [i, kind] of kinds.entries()) {
    const port = i === 0 ? seed : await freePort();
    const text = clusterText(`n${i}`, port, i === 0 ? [] : [seed], variants[variant]);
    nodes.push(await startNode(t, kind, text));
  }
  return nodes;
}

/** What the clients get, until it is as long as expected. Probes that went to other members of a group are left out. */
async function gather(clients: readonly Peer[], length: number): Promise<string[]> {
  const seen = clients.map(() => '');
  await until(
    async () => {
      for (const [i, client] of clients.entries())
        seen[i] += (await client.send('')).replaceAll(probeFrames, '');
      return seen.join('').length;
    },
    (size) => size >= length,
  );
  return seen;
}

/** Messages from a client of one server to clients of another, in every form. */
export async function checkMessages(from: Node, to: Node): Promise<void> {
  const [sender, receiver] = [await from.connect('a'), await to.connect('a')];
  await receiver.send('SUB foo.* 1\r\n');
  await reach(sender, receiver, 'foo.0');
  await sender.send(
    'PUB foo.a back 5\r\nhello\r\nHPUB foo.b 17 19\r\nNATS/1.0\r\nA:b\r\n\r\nhi\r\n',
  );
  const expected =
    'MSG foo.a 1 back 5\r\nhello\r\nHMSG foo.b 1 17 19\r\nNATS/1.0\r\nA:b\r\n\r\nhi\r\n';
  assert.deepEqual(await gather([receiver], expected.length), [expected]);
  await checkRequests(from, to);
  await checkImports(from, to);
  await checkGroups(from, to);
  for (const client of [sender, receiver]) await client.send('UNSUB 1\r\n');
}

async function checkRequests(from: Node, to: Node): Promise<void> {
  const [asks, answers] = [await from.connect('a'), await to.connect('a')];
  await answers.send('SUB ask workers 1\r\n');
  await asks.send('SUB _INBOX.x.* 2\r\n');
  await reach(asks, answers, 'ask');
  await reach(answers, asks, '_INBOX.x.0');
  await asks.send('PUB ask _INBOX.x.1 1\r\n?\r\n');
  const question = 'MSG ask 1 _INBOX.x.1 1\r\n?\r\n';
  assert.deepEqual(await gather([answers], question.length), [question]);
  await answers.send('PUB _INBOX.x.1 1\r\n!\r\n');
  const answer = 'MSG _INBOX.x.1 2 1\r\n!\r\n';
  assert.deepEqual(await gather([asks], answer.length), [answer]);
  await answers.send('UNSUB 1\r\n');
  await asks.send('UNSUB 2\r\n');
}

/** A stream and a service of one account, used by another one on another server. */
async function checkImports(from: Node, to: Node): Promise<void> {
  const [exporter, importer] = [await from.connect('a'), await to.connect('b')];
  await importer.send('SUB pub.* 1\r\nSUB _INBOX.y 2\r\n');
  await exporter.send('SUB svc.q 3\r\n');
  await reach(exporter, importer, 'pub.0');
  await until(
    async () => {
      await importer.send('PUB svc.q _INBOX.y 5\r\nprobe\r\n');
      return exporter.send('');
    },
    (seen) => seen.includes('probe'),
  );
  // The answers to probes went nowhere: this one comes.
  const [, reply] = await until(
    async () => {
      await importer.send('PUB svc.q _INBOX.y 3\r\nask\r\n');
      return /MSG svc\.q 3 (\S+) \d+ \d+\r\n[^?]*ask/.exec(await exporter.send('')) ?? [];
    },
    (found) => found.length > 0,
  );
  await exporter.send(`PUB ${reply} 2\r\nok\r\n`);
  await until(
    () => importer.send(''),
    (seen) => seen.includes('MSG _INBOX.y 2 2\r\nok\r\n'),
  );
  await exporter.send('UNSUB 3\r\n');
  await importer.send('UNSUB 1\r\nUNSUB 2\r\n');
}

/** Three members on two servers: each message reaches one of them, and every member gets about a third. */
async function checkGroups(from: Node, to: Node): Promise<void> {
  const [sender, near] = [await from.connect('a'), await from.connect('a')];
  const far = [await to.connect('a'), await to.connect('a')];
  const members = [near, ...far];
  for (const member of members) await member.send('SUB work q 1\r\n');
  // When the later subscription has arrived, the sender's server knows that the other one has two members.
  await far[1]!.send('SUB subscribed 2\r\n');
  await reach(sender, far[1]!, 'subscribed');
  await far[1]!.send('UNSUB 2\r\n');
  const count = 900;
  const line = 'MSG work 1 1\r\nx\r\n';
  await sender.send('PUB work 1\r\nx\r\n'.repeat(count));
  const seen = await gather(members, count * line.length);
  const got = seen.map((text) => text.split(line).length - 1);
  assert.equal(
    got.reduce((sum, n) => sum + n, 0),
    count,
    `members got ${got.join()}`,
  );
  // A fair choice falls below this less than once in 10^11 times.
  assert.ok(
    got.every((n) => n >= 200),
    `members got ${got.join()}`,
  );
  for (const member of members) await member.send('UNSUB 1\r\n');
}
