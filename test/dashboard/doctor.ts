import { execFile } from 'node:child_process';
import { join } from 'node:path';

export function doctor(...args: string[]): Promise<{ code: number; out: string; err: string }> {
  const program = join(__PROJECT_ROOT__, 'bin/tnatsd.cjs');
  return new Promise((resolve) => {
    execFile(process.execPath, [program, 'doctor', ...args], (error, out, err) =>
      resolve({ code: Number(error?.code ?? 0), out, err }),
    );
  });
}
