import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { setBaselineOptions } from '../../src/options/baseline-options.ts';
import { defaultOptions } from '../../src/options/default-options.ts';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { eventually, patienceMs } from '../patience.ts';
import {
  commandsOf,
  featurePages,
  guides,
  httpPage,
  manual,
  offloadPage,
  oidcPage,
  portsForExamples,
  read,
  runbooks,
  walkthroughPage,
} from './blocks.ts';

/*
 * Types what the manual tells its readers to type, in the same order, on free ports of 127.0.0.1 and in a folder of its own.
 * A command that this file does not know how to try is a failure.
 */

const folder = mkdtempSync(join(tmpdir(), 'tnatsd-manual-'));
mkdirSync(join(folder, 'store', 'jetstream'), { recursive: true });
writeFileSync(join(folder, 'server.conf'), 'max_payload: 1MB\n');
after(() => rmSync(folder, { recursive: true, force: true }));

const { scripts, version } = JSON.parse(read('package.json')) as {
  scripts: Record<string, string>;
  version: string;
};

/** One reader, with the server that was started last. */
class Reader {
  private stopServer = async (): Promise<void> => {};
  private readonly port: string;

  constructor(port: string) {
    this.port = port;
  }

  /** `npm start` as package.json has it, by this Node; resolves when the server is ready. */
  async start(words: readonly string[]): Promise<void> {
    await this.leave();
    const [node, script = ''] = (scripts.start ?? '').split(' ');
    assert.equal(node, 'node');
    const args = [join(builtRoot, script), ...words, '-a', '127.0.0.1', '-p', this.port];
    const child = spawn(process.execPath, args, {
      cwd: folder,
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    const ended = new Promise((resolve) => child.on('close', resolve));
    this.stopServer = async () => {
      child.kill('SIGTERM');
      await ended;
    };
    let log = '';
    child.stderr?.on('data', (text) => (log += text));
    await eventually('a server that is ready', () => {
      assert.equal(child.exitCode, null, log);
      return log.includes('Server is ready');
    });
  }

  async leave(): Promise<void> {
    await this.stopServer();
  }
}

function runProgram(words: readonly string[]): void {
  const program = join(builtRoot, 'bin/tnatsd.cjs');
  const { status, stdout, stderr } = spawnSync(process.execPath, [program, ...words], {
    cwd: folder,
    encoding: 'utf8',
    timeout: patienceMs,
  });
  assert.equal(status, 0, `${words.join(' ')}\n${stdout}\n${stderr}`);
}

async function load(url: string, expected: string): Promise<void> {
  const response = await fetch(url);
  assert.equal((await response.text()).trim(), expected);
}

/** How each kind of command is tried. `comment` is what stands behind `#`. */
const ways: [RegExp, (reader: Reader, words: string[], comment: string) => Promise<void> | void][] =
  [
    [/^npm start --(.*)$/, (reader, [flags = '']) => reader.start(flags.trim().split(' '))],
    [/^tnatsd (.*?)(?: > \S+)?$/, (_, [flags = '']) => runProgram(flags.split(' '))],
    [/^curl (\S+)$/, (_, [url = ''], comment) => load(url, comment)],
    // runbooks.interop.test.ts runs these two: they need a registry.
    [/^npm pack --pack-destination ~$/, () => {}],
    [
      /^npm install --save-dev ~\/tnatsd-(\S+)\.tgz @nats-io\/transport-node @nats-io\/kv$/,
      (_, [named]) => assert.equal(named, version),
    ],
    // They would change the machine, or need a registry. test/release uses the same files.
    [
      /^(?:sudo|skopeo|docker|helm|kubectl) (.*)$/,
      (_, [words = '']) => void words.match(/deploy\/\S+/g)?.map(read),
    ],
    // Other tests are about these: what they name must exist.
    [/^npm (?:run )?(\w+)(?: -- .*)?$/, (_, [name = '']) => assert.ok(name in scripts, name)],
  ];

for (const document of manual) {
  const commands = commandsOf(document);
  if (
    commands.length === 0 ||
    [
      ...runbooks,
      ...featurePages,
      ...guides,
      httpPage,
      offloadPage,
      oidcPage,
      walkthroughPage,
    ].includes(document)
  )
    continue;
  test(`the commands of ${document}`, async (t) => {
    const withFreePorts = await portsForExamples();
    const reader = new Reader(withFreePorts('4222'));
    t.after(() => reader.leave());
    for (const { place, text, comment } of commands) {
      const line = withFreePorts(text).replaceAll('~/nats-data', join(folder, 'store'));
      const way = ways.find(([pattern]) => pattern.test(line));
      assert.ok(way !== undefined, `${place}: nobody tries ${text}`);
      const [pattern, run] = way;
      await run(reader, pattern.exec(line)!.slice(1), comment);
    }
  });
}

test('a start without options listens on all addresses, on port 4222, and asks for no password', () => {
  const options = defaultOptions();
  setBaselineOptions(options);
  const { host, port, users, username, authorization } = options;
  assert.deepEqual([host, port, users, username, authorization], ['0.0.0.0', 4222, [], '', '']);
});
