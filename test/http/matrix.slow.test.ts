/**
 * Plays the recorded login and permission matrix over HTTP, for every login that HTTP can express. In each step, the same messages
 * must arrive and the same operations must be refused as nats-server's recording has for a NATS client.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { matrixGroups } from '../auth-matrix/groups.ts';
import { type Cell, type Credential, cellsOf, type Group } from '../auth-matrix/matrix.ts';
import { readRecorded } from '../auth-matrix/recorded.ts';
import { act, type Cast, enter, leave } from '../auth-matrix/run-matrix.ts';
import { certsDir, startTarget } from '../conformance/target.ts';
import { Api, basic, block } from './api.ts';
import { HttpActor } from './matrix-actor.ts';

/** Undefined where the login needs a signature, a cookie, or two kinds of credentials at once. */
function authorizationOf({ connect, cookie }: Credential): string | undefined {
  const fields = (connect?.('nonce') ?? {}) as Record<string, string>;
  const names = Object.keys(fields).sort().join();
  if (cookie !== undefined) return undefined;
  if (names === '') return '';
  if (names === 'pass,user' || names === 'user')
    return basic(fields['user']!, fields['pass'] ?? '');
  const token = names === 'auth_token' || names === 'jwt' ? fields[names] : undefined;
  return token ? `Bearer ${token}` : undefined;
}

/**
 * In operator mode the exporter's script loses its connection in the first cell that uses it, so later cells are recorded without it.
 * Over HTTP the cell with a bearer JWT is the first.
 */
const recordedAs: Record<string, string> = {
  'bearer JWT, good, tcp, crossing': 'JWT, good, tcp, crossing',
};

const pem = (name: string): Buffer => readFileSync(join(certsDir, `${name}.pem`));

function tlsOf({ certificate }: Credential) {
  const own = certificate ? { cert: pem(certificate), key: pem(`${certificate}-key`) } : {};
  return { ca: pem('ca'), servername: 'localhost', ...own };
}

/** Messages by subject, subscription and reply subject, and refusals. Two subscriptions get a message in no particular order. */
function factsOf(lines: readonly string[]): string[] {
  return lines
    .flatMap((line) => {
      const step = /^\d+ \w+(?= < )/.exec(line)?.[0];
      const facts = line.matchAll(/MSG (\S+ \d+(?: [^\d\s]\S*)?)|-ERR '(Permissions.*)'/g);
      return step === undefined ? [] : [...facts].map((fact) => `${step}: ${fact[1] ?? fact[2]}`);
    })
    .sort();
}

async function play(api: Api, cell: Cell, others: Cast): Promise<string[] | 'refused'> {
  const status = await api.status('PUT /nats/subjects/login').catch(() => 401);
  if (status === 401) return 'refused';
  const cast = { client: new HttpActor(api), ...others };
  const lines: string[] = [];
  for (const [at, step] of cell.permissionCase.steps.entries())
    lines.push(...(await act(cast, step, at)));
  await leave(cast);
  return factsOf(lines);
}

function withHttp({ config, secureWebsocket }: Group): Group['config'] {
  const tls = secureWebsocket ? /tls \{[^}]*\}/.exec(config.text)![0] : '';
  return { ...config, text: `${config.text}\n${block(tls)}` };
}

test('HTTP lets in whom NATS lets in, and allows what NATS allows', async (t) => {
  const recorded = readRecorded();
  let [admitted, refused] = [0, 0];
  for (const group of await matrixGroups()) {
    await t.test(group.name, async (t) => {
      const target = await startTarget('tnatsd', withHttp(group));
      const stopAssistant = await group.assist?.(target);
      const others: Cast = {};
      t.after(async () => {
        for (const one of Object.values(others)) one.end();
        await stopAssistant?.();
        await target.stop();
      });
      others.peer = await enter(target, group, group.peer);
      if (group.exporter) others.exporter = await enter(target, group, group.exporter);
      for (const cell of cellsOf(group)) {
        const authorization = authorizationOf(cell.shows);
        const kind = group.secureWebsocket ? 'tls' : 'tcp';
        if (cell.kind !== kind || authorization === undefined) continue;
        const lines = recorded.get(recordedAs[cell.id] ?? cell.id)!;
        const isRefused = lines.at(-1) === 'closed' || /only STANDARD/.test(cell.credential);
        const got = await play(Api.of(target, authorization, tlsOf(cell.shows)), cell, others);
        assert.deepEqual(got, isRefused ? 'refused' : factsOf(lines), cell.id);
        if (isRefused) refused++;
        else admitted++;
      }
    });
  }
  t.diagnostic(`${admitted} cells admitted, ${refused} refused`);
  assert.ok(admitted > 100 && refused > 20);
});
