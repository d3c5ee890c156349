import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { basename, join } from 'node:path';
import { after, test } from 'node:test';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { PackageUser } from './package-user.ts';

/*
 * The package as others get it: packed, installed into an empty project without a registry, and used
 * from there by import, require, TypeScript and the command line.
 */

const user = new PackageUser();
after(() => user.remove());
const packed = user.pack();
user.install('--offline', `./${packed.filename}`);

const expected =
  /^(bin\/[\w-]+\.[cm]js|dist\/((tnatsd|index)(-\w+)?|testing)\.[cm]js|dist\/types\/[\w/.-]+|(docs|deploy)\/[\w/.-]+|deploy\/tnatsd@\.service|package\.json|[A-Z]+\.md|LICENSE|NOTICE)$/;

test('the package holds what runs, its types and documents, and nothing else', () => {
  const paths = packed.files.map(({ path }) => path);
  assert.deepEqual(
    paths.filter((path) => !expected.test(path)),
    [],
  );
  for (const path of ['LICENSE', 'NOTICE', 'README.md', 'dist/types/index.d.ts']) {
    assert.ok(paths.includes(path), `${path} in ${paths}`);
  }
});

test('both commands run', () => {
  assert.match(
    user.run('npx', ['--no', '--', 'tnatsd', '--version']),
    /^tnatsd: v\d.*nats-server v2\.15\.4/,
  );
  assert.match(user.run('npx', ['--no', '--', 'nats-server', '-v']), /^nats-server: v2\.15\.4$/m);
});

test('a server starts from the command and from both entries, and passes a message', () => {
  user.doMainJob();
});

test('a command without its program says why', () => {
  cpSync(join(user.directory, 'node_modules/tnatsd/bin'), join(user.directory, 'bare/bin'), {
    recursive: true,
  });
  const { status, stderr } = spawnSync(process.execPath, ['bare/bin/tnatsd.cjs'], {
    cwd: user.directory,
    encoding: 'utf8',
  });
  assert.match(stderr, /dist is missing.*--global and with ignore-scripts.*npm pack/s);
  assert.equal(status, 1);
});

const use = `
  (async () => {
    const server = await createServer();
    const one = await startTestServer();
    if (!(one.server instanceof NatsServer)) throw new Error('two copies of the library');
    console.log(/^nats:/.test(server.url) && server.id !== one.server.id);
    await one.close();
    await server.close();
  })();
`;

test('an ES module imports it', () => {
  const text = `import { createServer, NatsServer } from 'tnatsd';
    import { startTestServer } from 'tnatsd/testing';
    ${use}`;
  assert.equal(user.runNode('use.mjs', text), 'true\n');
});

test('CommonJS requires it, and gets the same classes as an import', () => {
  const text = `const { createServer, NatsServer } = require('tnatsd');
    const { startTestServer } = require('tnatsd/testing');
    import('tnatsd').then((m) => {
      if (m.NatsServer !== NatsServer) throw new Error('two copies of the library');
    });
    ${use}`;
  assert.equal(user.runNode('use.cjs', text), 'true\n');
});

const typed = `
import { createServer, ListenError, type tnatsdVersion, type CreateServerOptions, type NatsServer } from 'tnatsd';
import { natsTest, startTestServer, type TestServer } from 'tnatsd/testing';

// What a program does with the version is not for one version only.
export const newer: typeof tnatsdVersion = '99.0.0';
const options: CreateServerOptions = {
  port: -1,
  authorization: { users: [{ user: 'a', password: 'b', permissions: { publish: ['x.>'] } }] },
  logger: { warn: (line) => console.log(line.length) },
};
export async function main(): Promise<number> {
  await using server: NatsServer = await createServer(options);
  server.on('connect', ({ id, name }) => console.log(id.toFixed(), name.length));
  server.on('disconnect', ({ reason }) => console.log(reason.length));
  const failure: unknown = new Error();
  if (failure instanceof ListenError) console.log(failure.code.length);
  // @ts-expect-error: not an option
  await createServer({ prot: 1 });
  // @ts-expect-error: made by createServer only
  new (server.constructor as typeof NatsServer)();
  const one: TestServer = await startTestServer();
  const run: () => Promise<void> = natsTest(async ({ url }) => console.log(url.length));
  await run();
  return one.port;
}
`;

/** The types of Node, which those of the package need. */
function installNodeTypes(): void {
  const modules = join(user.directory, 'node_modules');
  mkdirSync(join(modules, '@types'), { recursive: true });
  for (const name of ['@types/node', 'undici-types']) {
    symlinkSync(join(projectRoot, 'node_modules', name), join(modules, name));
  }
}
installNodeTypes();

function checkTypes(compiler: string, files: readonly string[], flags: string): void {
  const tsc = join(projectRoot, 'node_modules', compiler, 'bin/tsc');
  const always = '--strict --exactOptionalPropertyTypes --types node --target esnext';
  const lib = '--lib esnext';
  const args = `${always} ${lib} ${flags}`.split(' ');
  user.run(process.execPath, [tsc, ...args, ...files]);
}

test('TypeScript knows its types, from ES modules and from CommonJS', () => {
  for (const name of ['typed.mts', 'typed.cts']) user.write(name, typed);
  for (const module of ['nodenext', 'node16']) {
    checkTypes('typescript', ['typed.mts', 'typed.cts'], `--module ${module}`);
  }
});

test('TypeScript 5 finds them in both ways that read the exports of a package', () => {
  user.write('typed.ts', typed);
  const ways = { node16: 'node16', bundler: 'esnext' };
  for (const [way, module] of Object.entries(ways)) {
    const flags = `--skipLibCheck --module ${module} --moduleResolution ${way}`;
    checkTypes('typescript-5', ['typed.ts'], flags);
  }
});

test('the types name nothing of the inside of the server', () => {
  const paths = packed.files.map(({ path }) => path).filter((path) => path.endsWith('.d.ts'));
  assert.deepEqual(paths.map((path) => basename(path, '.d.ts')).sort(), [
    'create-server-options',
    'declarations',
    'index',
    'jetstream-start-error',
    'listen-error',
    'logger',
    'nats-server',
    'option-errors',
    'server-config',
    'test-api',
    'testing',
    'version',
  ]);
  for (const path of paths) {
    const text = readFileSync(join(user.directory, 'node_modules/tnatsd', path), 'utf8');
    assert.doesNotMatch(text, /__loadTesting|static create|@internal/, path);
  }
});
