import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** A new folder among the temporary files, for who removes it. */
export function makeTempDirectory(prefix: string): string {
  return mkdtempSync(join(tmpdir(), prefix));
}

export function removeTempDirectory(path: string): void {
  rmSync(path, { recursive: true, force: true });
}
