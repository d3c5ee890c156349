/** A project of somebody else, outside the checkout, that has the package installed. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';

export interface Packed {
  readonly filename: string;
  readonly files: readonly { readonly path: string }[];
}

/** Where a server comes from, and each passes a message. */
const mainJob = `
  import { spawn } from 'node:child_process';
  import { once } from 'node:events';
  import { connect } from 'node:net';
  import { createServer } from 'tnatsd';
  import { startTestServer } from 'tnatsd/testing';

  async function readUntil(stream, wanted) {
    let text = '';
    for await (const chunk of stream.iterator({ destroyOnReturn: false })) {
      text += chunk;
      const found = wanted.exec(text);
      if (found) return found;
    }
    throw new Error('it ended with: ' + text);
  }

  async function passMessage(from, port) {
    const socket = connect(port, '127.0.0.1');
    socket.write('CONNECT {"verbose":false}\\r\\nSUB a 1\\r\\nPUB a 5\\r\\nhello\\r\\n');
    await readUntil(socket, /MSG a 1 5\\r\\nhello\\r\\n/);
    socket.destroy();
    console.log(from);
  }

  const command = spawn('node_modules/.bin/tnatsd', ['-a', '127.0.0.1', '-p', '-1']);
  const [, port] = await readUntil(command.stderr, /client connections on 127.0.0.1:(\\d+)/);
  await passMessage('command', port);
  command.kill();
  await once(command, 'exit');

  const server = await createServer();
  await passMessage('createServer', server.ports.nats);
  await server.close();

  const one = await startTestServer();
  await passMessage('startTestServer', one.port);
  await one.close();
`;

export class PackageUser {
  readonly directory = mkdtempSync(join(tmpdir(), 'tnatsd-package-'));

  constructor() {
    this.write('package.json', '{ "name": "consumer", "private": true }\n');
  }

  write(name: string, text: string): void {
    writeFileSync(join(this.directory, name), text);
  }

  run(command: string, args: readonly string[], cwd = this.directory): string {
    const result = spawnSync(command, args, { cwd, encoding: 'utf8', timeout: 240_000 });
    const shown = `${command} ${args.join(' ')}\n${result.stdout}\n${result.stderr}`;
    assert.equal(result.status, 0, shown);
    return result.stdout;
  }

  runNode(name: string, text: string): string {
    this.write(name, text);
    return this.run(process.execPath, [name]);
  }

  /** Packs the checkout into this directory. */
  pack(): Packed {
    const args = ['pack', '--json', '--silent', '--pack-destination', this.directory];
    const [packed] = JSON.parse(this.run('npm', args, builtRoot)) as [Packed];
    return packed;
  }

  install(...args: readonly string[]): void {
    this.run('npm', ['install', '--no-audit', '--no-fund', ...args]);
  }

  /** What the package is there for, from the command and from both entries of the library. */
  doMainJob(): void {
    const done = this.runNode('main-job.mjs', mainJob);
    assert.equal(done, 'command\ncreateServer\nstartTestServer\n');
  }

  remove(): void {
    rmSync(this.directory, { recursive: true, force: true });
  }
}

/** The files below a directory, with the hashes of what they hold. */
export function filesIn(directory: string): Map<string, string> {
  const found = new Map<string, string>();
  for (const path of readdirSync(directory, { recursive: true, encoding: 'utf8' }).sort()) {
    const absolute = join(directory, path);
    if (statSync(absolute).isDirectory()) continue;
    found.set(path, createHash('sha256').update(readFileSync(absolute)).digest('hex'));
  }
  return found;
}
