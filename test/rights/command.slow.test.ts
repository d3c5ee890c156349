import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { ConfigText } from '../../src/server/embed/config-text.ts';
import { userJwt } from '../auth-matrix/operator-jwts.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';

const users = `authorization { users: [
  { user: d1, password: p, permissions: { buckets: { config: { read: "shared.>", write: "{{name()}}.>" } } } }
  { user: app, password: p, permissions: { subscribe: { deny: "hr.>" } } }
  { user: core, password: p, permissions: { publish: "a", subscribe: { deny: "hr.>" } } }
  { user: listed, password: p, permissions: { subscribe: "_INBOX.>" } }
] }`;

/** Returns a function that runs the program with the file as its last argument, and gives the exit code and the output. */
function runWith(t: TestContext, text: string): (...args: string[]) => string {
  const folder = temporaryFolder(t);
  const file = join(folder, 'file');
  writeFileSync(file, text.replace('@DIR@', folder));
  const program = join(builtRoot, 'bin/tnatsd.cjs');
  return (...args) => {
    const { status, stdout, stderr } = spawnSync(process.execPath, [program, ...args, file], {
      encoding: 'utf8',
    });
    return `${status} ${stdout}${stderr}`;
  };
}

test('tnatsd permissions shows the rules of a user, and which one decides a request', (t) => {
  const run = runWith(t, users);
  const ask = (user: string, ...args: string[]): string =>
    run('permissions', '--user', user, ...args, '-c');
  assert.match(
    ask('d1'),
    /^0 publish +nothing\nsubscribe +only its own inboxes\n.*read: "shared.>".*\n.*write: "d1.>".* write, delete and read\n$/,
  );
  assert.equal(
    ask('d1', '$KV.config.d1.x'),
    '0 allowed: buckets: { "config": { write: "d1.>" } }\n',
  );
  assert.equal(
    ask('d1', '$JS.API.STREAM.DELETE.KV_config'),
    '1 refused: this needs "manage" on the stream "KV_config"\n',
  );
  assert.equal(ask('app', '--subscribe', 'hr.pay'), '1 refused: subscribe: { deny: "hr.>" }\n');
  assert.match(
    ask('app', '$JS.API.STREAM.MSG.GET.ALL', '{"last_by_subj":"hr.pay"}'),
    /^1 refused: "hr.pay" is denied by/,
  );
  assert.match(
    ask('app', '$JS.API.CONSUMER.MSG.NEXT.ALL.c'),
    /^3 depends: on the stream's subjects/,
  );
  assert.match(ask('nobody'), /^2 .* has no user "nobody"/);
});

test('tnatsd permissions reads a JWT', async (t) => {
  const run = runWith(
    t,
    await userJwt('w', { pub: { allow: ['$RIGHT.consumers.JOBS.c.work'], deny: [] } }),
  );
  assert.equal(
    run('permissions', '$JS.API.CONSUMER.MSG.NEXT.JOBS.c', '--creds'),
    '0 allowed: consumers: { "JOBS.c": work }\n',
  );
});

test('tnatsd -t names the users whose denials apply to stored messages', (t) => {
  const output = runWith(t, `jetstream { store_dir: "@DIR@" }\n${users}`)('-t', '-c');
  assert.match(
    output,
    /^0 [\s\S]*note: Denied subjects also apply to stored messages .* for "app"\. /,
  );
});

test('a wrong right is an error of the configuration', (t) => {
  const errors = {
    'streams: { S: reed }': 'unknown right "reed"; use read, write, manage',
    'streams: { S: write }': 'name the subjects',
    'streams: { "S.x": read }': 'not a valid name',
    'streams: { S: { read: "a..b" } }': '"a..b" is not a valid subject',
    'consumers: { JOBS: work }': 'write the name as "stream.consumer"',
    'object_stores: { o: { read: "x" } }': 'read takes no subjects',
    'buckets: { b: { read: "{{user}}" } }': 'the templates are {{name()}}',
  };
  const entries = Object.keys(errors).map(
    (rule, i) => `{ user: u${i}, password: p, permissions: { ${rule} } }`,
  );
  const output = runWith(t, `authorization { users: [\n${entries.join('\n')}\n] }`)('-t', '-c');
  for (const error of Object.values(errors))
    assert.ok(output.includes(error), `${error} in ${output}`);
});

test('the options of the library keep the names in rights as they are', () => {
  const permissions = {
    objectStores: { myFiles: 'read' },
    streams: { myOrders: { read: 'a.>' } },
  } as const;
  const { text } = new ConfigText({
    authorization: { users: [{ user: 'u', password: 'p', permissions }] },
  });
  assert.match(text, /"object_stores": \{\s*"myFiles": "read"[\s\S]*"myOrders"/);
});
