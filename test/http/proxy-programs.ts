/** Debian's nginx and HAProxy. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { eventually } from '../patience.ts';

/** A whole file around the text, and the arguments that run it in the foreground. */
export const programs = {
  nginx: (text: string, folder: string) => ({
    text: `daemon off; pid ${folder}/pid; events {}
      http { access_log off; ${['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${folder}/${kind};`).join(' ')}\n${text} }`,
    args: ['-e', 'stderr', '-c'],
  }),
  haproxy: (text: string) => {
    const [defaults] = /^defaults[\s\S]*/m.exec(readFileSync('/etc/haproxy/haproxy.cfg', 'utf8'))!;
    return { text: `${defaults}\n${text}`, args: ['-db', '-f'] };
  },
};

/** Runs it until the test ends. Resolves when it listens on `port`, which `config` names. */
export async function runProxy(
  t: TestContext,
  name: keyof typeof programs,
  config: string,
  port: number,
): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'tnatsd-proxy-'));
  // The workers of nginx run as another user.
  chmodSync(folder, 0o755);
  const { text, args } = programs[name](config, folder);
  writeFileSync(join(folder, 'conf'), text);
  const child = spawn(`/usr/sbin/${name}`, [...args, join(folder, 'conf')]);
  let log = '';
  child.stderr.on('data', (more) => (log += more));
  const ended = once(child, 'exit');
  t.after(async () => {
    child.kill();
    await ended;
    rmSync(folder, { recursive: true });
  });
  await eventually(name, () => {
    assert.equal(child.exitCode, null, log);
    const socket = connect(port, '127.0.0.1');
    return once(socket, 'connect').then(
      () => socket.destroy(),
      () => false,
    );
  });
}
