/** `tnatsd demo` starts its servers with its own executable, which it must find however it was called. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { dirname } from 'node:path';
import type { TestContext } from 'node:test';
import { freePortsInARow } from '../free-port.ts';
import { eventually } from '../patience.ts';
import { executableFor, hostPlatform } from './programs.ts';

export async function checkDemo(t: TestContext): Promise<void> {
  const folder = dirname(executableFor(hostPlatform));
  const calls = [
    { command: './tnatsd', cwd: folder, env: {} },
    { command: 'tnatsd', cwd: '/', env: { PATH: folder } },
  ];
  for (const { command, cwd, env } of calls) {
    const args = ['demo'];
    for (const flag of ['--port', '--http_port', '--cluster_port'])
      args.push(flag, String(await freePortsInARow(3)));
    const demo = spawn(command, args, { cwd, env });
    const closed = once(demo, 'close');
    t.after(() => void demo.kill('SIGTERM'));
    let output = '';
    for (const stream of [demo.stdout, demo.stderr]) stream.on('data', (text) => (output += text));
    const hasAnnounced = (): boolean => output.includes('Ctrl-C');
    await eventually('the demo', () => hasAnnounced() || demo.exitCode !== null, 150_000);
    if (!hasAnnounced()) throw new Error(`${command} demo has exited:\n${output}`);
    demo.kill('SIGTERM');
    await closed;
  }
}
