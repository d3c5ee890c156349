/** The example of the manual, with curl. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { blocksOf, type Command, commandsOf, httpPage } from '../documents/blocks.ts';
import { patienceMs } from '../patience.ts';

export const exampleConfig = (port: number): string =>
  blocksOf(httpPage, 'conf')[0]!.text.replace('8080', String(port));

/** The first command sets the address. */
export const [setAddress, ...exampleCommands] = commandsOf(httpPage) as [Command, ...Command[]];

/** The script finds the `nats` CLI. Returns what it prints. */
export async function shell(script: string, timeout = 3 * patienceMs): Promise<string> {
  const env = { PATH: `${join(projectRoot, '.cache/go-bin')}:${process.env.PATH}` };
  return (await promisify(execFile)('sh', ['-c', script], { env, timeout })).stdout;
}

/** Runs the commands in one shell. Each must print what its comment says, or nothing. */
export async function runCommands(port: number, commands: readonly Command[]): Promise<void> {
  const script = commands.map(({ text }) => `${text}; echo ===`).join('\n');
  const address = setAddress.text.replace('8080', String(port));
  const outputs = (await shell(`${address}\n${script}`)).split('===\n');
  for (const [at, { text, comment }] of commands.entries()) {
    const output = outputs[at]!;
    assert.ok(comment === '' ? output === '' : output.includes(comment), `${text}: ${output}`);
  }
}
