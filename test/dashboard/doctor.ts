import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';

export function doctor(...args: string[]): Promise<{ code: number; out: string; err: string }> {
  const program = join(builtRoot, 'bin/tnatsd.cjs');
  return new Promise((resolve) => {
    execFile(process.execPath, [program, 'doctor', ...args], (error, out, err) =>
      resolve({ code: Number(error?.code ?? 0), out, err }),
    );
  });
}
