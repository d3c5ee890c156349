/** Runs the program in the folder of an `OffloadServer`. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Cleanup } from '../conformance/spawned-server.ts';
import { eventually } from '../patience.ts';
import { assertNoSecret, type ProgramRun } from './client.ts';
import { type OffloadServer, tnatsd } from './offload-server.ts';

export function runBeside(
  t: Cleanup,
  { folder }: Pick<OffloadServer, 'folder'>,
  words: string,
  env = process.env,
): ProgramRun {
  const [program = '', ...before] = tnatsd;
  const child = spawn(program, [...before, ...words.split(' ')], { cwd: folder, env });
  t.after(() => void child.kill('SIGKILL'));
  let text = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (text += chunk));
  const output = once(child, 'close').then(([code, signal]) => {
    assertNoSecret(text);
    return `${text}exit ${code ?? signal}`;
  });
  return { child, output };
}

export async function offloadIdOf(server: OffloadServer, stream: string): Promise<string> {
  return (await server.ask(`STREAM.INFO.${stream}`)).config.metadata['_nats.tnatsd.offload_id'];
}

/** Waits until all messages are uploaded, kills the server, and deletes its store. */
export async function loseStore(server: OffloadServer): Promise<void> {
  await eventually('the uploads', async () => (await server.metric('waiting_bytes')) === 0, 60_000);
  await server.stop('SIGKILL');
  rmSync(join(server.folder, 'jetstream'), { recursive: true });
}
