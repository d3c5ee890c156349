/** A reload of many accounts works in pieces, and changes only what differs. */
import assert from 'node:assert/strict';
import { Session } from 'node:inspector/promises';
import { type TestContext, test } from 'node:test';
import { sumOf } from '../../../bench/calls/table.ts';
import { Accounts } from '../../../src/account/accounts.ts';
import { startCounting, takeCalls } from '../../../src/base/test-support/count-calls.ts';
import { Login } from '../../../src/client/login.ts';
import { Lexer } from '../../../src/conf/lexer.ts';
import { JetStream } from '../../../src/jetstream/local/jetstream.ts';
import { defaultOptions } from '../../../src/options/default-options.ts';
import { processConfigStringInPieces } from '../../../src/options/process-config.ts';
import { ParseContext } from '../../../src/options/read/parse-context.ts';
import { memoryIo } from '../../../src/options/test-support/memory-io.ts';
import { atOnce } from '../../../src/platform/work-turns.ts';
import { ProgramServer } from '../../../src/server/program-server.ts';
import { Sublist } from '../../../src/subject/sublist.ts';
import { simWire } from '../admin/wires.ts';
import { countCalls } from '../count-calls.ts';
import { recordingLogger, serverAddress, simMachineOf, simServerNetwork } from '../sim-server.ts';

const numbers = (count: number): number[] => Array.from({ length: count }, (_, n) => n);

function accountsOf(count: number, more: (n: number) => string = () => ''): string {
  const lines = numbers(count).map(
    (n) => `A${n} { users: [{ user: u${n}, password: p }]\n${more(n)}\n}`,
  );
  return `accounts {\n${lines.join('\n')}\n}\n`;
}

async function start(t: TestContext, text: string) {
  const { platform, area } = simMachineOf(1, { headroom: 4096, capacity: 65_536 });
  const { time } = platform;
  time.settleByTurns();
  const file = { text };
  const log: string[] = [];
  function* reread() {
    const options = defaultOptions();
    options.port = serverAddress.port;
    yield* processConfigStringInPieces(file.text, memoryIo({}), options);
    return options;
  }
  const program = new ProgramServer({
    options: atOnce(reread()),
    logger: recordingLogger(platform, log),
    platform,
    network: simServerNetwork(platform, area, (stream) => stream),
    pid: 1,
    reread,
    configureLog() {},
  });
  await time.runUntil(program.start());
  const reload = (next: string): Promise<void> => {
    file.text = next;
    return time.runUntil(program.reload());
  };
  const count = (type: { prototype: object }, name: string) => countCalls(t, time, type, name);
  return { platform, time, program, accounts: program.server.accounts, file, log, reload, count };
}

const jetstream = 'jetstream { store_dir: "/data" }\n';

test('a reload reads in pieces, and builds only the account that is new', async (t) => {
  const configOf = (count: number) => jetstream + accountsOf(count, () => 'jetstream: enabled');
  const { program, reload, count } = await start(t, configOf(2000));
  const lexed = count(Lexer, 'nextItem');
  const read = count(ParseContext, 'readingInPieces');
  const inserted = count(Sublist, 'insert');
  const mapped = count(Accounts, 'map');
  const served = count(JetStream, 'addAccount');
  await reload(configOf(2001));
  assert.ok(program.server.jetstream?.current?.account('A2000'));
  assert.ok(lexed.all > 20_000 && lexed.most <= 2048, JSON.stringify(lexed));
  assert.ok(read.all > 8000 && read.most <= 1024, JSON.stringify(read));
  assert.ok(inserted.all < 20, JSON.stringify(inserted));
  for (const calls of [mapped, served])
    assert.ok(calls.all > 2000 && calls.most <= 256, JSON.stringify(calls));
});

test('the users of one block are read in pieces, and their clients are checked in pieces', async (t) => {
  const users = (count: number) => numbers(count).map((n) => `{ user: u${n}, password: p }`);
  const configOf = (count: number) => `authorization { users: [${users(count).join('\n')}] }`;
  const { platform, time, reload, count } = await start(t, configOf(3000));
  for (const n of numbers(300)) {
    const wire = simWire(platform.network, '10.0.1.1', serverAddress, {
      onBytes() {},
      onClose() {},
    });
    wire.write(Buffer.from(`CONNECT {"user":"u${n}","pass":"p"}\r\n`));
  }
  await time.run(500);
  const read = count(ParseContext, 'readingInPieces');
  const asked = count(Login, 'reauthenticate');
  await reload(configOf(3001));
  assert.ok(read.all > 6000 && read.most <= 1024, JSON.stringify(read));
  assert.deepEqual(asked, { all: 300, most: 64 });
});

test('importers get the new terms of an export, and are not built again for that', async (t) => {
  const exporter = (threshold: string) =>
    `exports: [{ service: "s.*", response_threshold: "${threshold}" }, { service: same }]`;
  const importer = (n: number) =>
    `imports: [{ service: { account: A0, subject: "s.${n}" } }, { service: { account: A0, subject: same } }]`;
  const configOf = (threshold: string, limit: number) =>
    accountsOf(
      300,
      (n) => `limits { max_conn: ${limit} }\n${n === 0 ? exporter(threshold) : importer(n)}`,
    );
  const { accounts, reload, count } = await start(t, configOf('1s', 5));
  const inserted = count(Sublist, 'insert');
  await reload(configOf('2s', 6));
  assert.ok(inserted.all < 20, JSON.stringify(inserted));
  const exported = accounts.get('A0')!.serviceExports;
  assert.equal(exported.get('s.*')?.thresholdMs, 2000);
  for (const n of [1, 299]) {
    const { serviceImports, limits } = accounts.get(`A${n}`)!;
    assert.equal(serviceImports[0]?.export, exported.get('s.*'));
    assert.equal(serviceImports[1]?.export, exported.get('same'));
    assert.equal(limits.maxConnections, 6);
  }
});

test('a reload that is asked for during another one reads the file when that is done', async (t) => {
  const { time, program, accounts, file, count } = await start(t, accountsOf(1000));
  const lexed = count(Lexer, 'nextItem');
  file.text = accountsOf(1500);
  const first = program.reload().then(() => accounts.get('A1499') !== undefined);
  await time.runUntil(
    (async () => {
      while (lexed.all === 0) await new Promise<void>((next) => time.yieldThen(next));
    })(),
  );
  file.text = accountsOf(900);
  await time.runUntil(program.reload());
  assert.equal(await first, true);
  assert.deepEqual(
    [accounts.get('A899')?.name, accounts.get('A900'), accounts.get('A1499')],
    ['A899', undefined, undefined],
  );
});

test('a shutdown ends a reload at any of its pieces, and nothing is started again', async (t) => {
  const configOf = (count: number) => jetstream + accountsOf(count, () => 'jetstream: enabled');
  let outcome = '';
  for (let turns = 0; outcome !== 'done'; turns += 2) {
    const { time, program, file, log } = await start(t, configOf(300));
    file.text = configOf(301);
    const reloading = program.reload().then(
      () => (outcome = 'done'),
      (error: Error) => assert.equal(error.message, 'the server is shutting down'),
    );
    const stop = async (): Promise<void> => {
      for (let i = 0; i < turns; i++) await new Promise<void>((next) => time.yieldThen(next));
      await program.shutdown();
      await reloading;
    };
    await time.runUntil(stop());
    await time.run(1000);
    assert.equal(program.server.jetstream?.current, undefined, `after ${turns} turns`);
    assert.ok(!log.some((line) => line.includes('Restarting JetStream')));
  }
});

test('the limits of many accounts are checked without adding up all others for each', async (t) => {
  const configOf = (megabytes: number) =>
    `jetstream { store_dir: "/store", max_mem: 1000MB }\n${accountsOf(500, () => `jetstream { max_mem: ${megabytes}MB }`)}`;
  const { accounts, reload, log } = await start(t, configOf(1));
  const isRefused = () => log.some((line) => line.includes('insufficient memory resources'));
  let looks = 0;
  const first = accounts.get('A0')!;
  Object.defineProperty(first, 'expired', { get: () => looks++ < 0, set() {} });
  await reload(configOf(2));
  assert.ok(looks < 20, `${looks} looks`);
  assert.ok(!isRefused());
  await reload(configOf(3));
  assert.ok(isRefused());
});

test('a shutdown closes many accounts with JetStream in pieces', async (t) => {
  const { time, program, count } = await start(
    t,
    jetstream + accountsOf(500, () => 'jetstream: enabled'),
  );
  const removed = count(JetStream, 'removeAccount');
  await time.runUntil(program.server.shutdown());
  assert.ok(removed.all >= 500 && removed.most <= 2 * 64, JSON.stringify(removed));
});

test('the work of a reload grows with the imports and subscriptions, and not with their product', async (t) => {
  const session = new Session();
  session.connect();
  t.after(() => session.disconnect());
  await startCounting(session);
  const listOf = (count: number, entry: (kind: string, n: number) => string): string =>
    numbers(count)
      .flatMap((n) => [entry('stream', n), entry('service', n)])
      .join('\n');
  const configOf = (count: number): string =>
    accountsOf(2, (account) =>
      account === 0
        ? `exports: [${listOf(count, (kind, n) => `{ ${kind}: "${kind}.${n}.*" }`)}]`
        : `imports: [${listOf(count, (kind, n) => `{ ${kind}: { account: A0, subject: "${kind}.${n}.a" } }`)}]`,
    );
  const callsForEach = async (count: number): Promise<number> => {
    const { platform, time, accounts, reload } = await start(t, configOf(count));
    const subs = numbers(count).map((n) => `SUB stream.${n}.a ${n}\r\n`);
    simWire(platform.network, '10.0.1.1', serverAddress, { onBytes() {}, onClose() {} }).write(
      Buffer.from(`CONNECT {"user":"u1","pass":"p"}\r\n${subs.join('')}`),
    );
    await time.run(500);
    await takeCalls(session);
    await reload(configOf(count + 1));
    const calls = sumOf(await takeCalls(session));
    assert.equal(accounts.get('A0')!.sublist.reverseMatch('stream.>').length, count);
    return calls / count;
  };
  const [few, many] = [await callsForEach(100), await callsForEach(600)];
  assert.ok(many < 1.05 * few, `${few} and ${many} calls for each import`);
});
