/** `tnatsd store fold` as an operator calls it before nats-server opens what a killed tnatsd left. */
import { spawnSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';

const ours = [process.execPath, join(builtRoot, 'bin/tnatsd.cjs')];

/** `config`: the text of a configuration file, for the key of the store. Throws with what the program says. */
export function foldStore(store: string, config: string, command: readonly string[] = ours): void {
  const file = `${store}.conf`;
  writeFileSync(file, config);
  const [program = '', ...first] = command;
  const args = [...first, 'store', 'fold', '-sd', store, '-c', file];
  const { status, stderr } = spawnSync(program, args, { encoding: 'utf8' });
  rmSync(file);
  if (status !== 0) throw new Error(`the store cannot be folded: ${stderr}`);
}
