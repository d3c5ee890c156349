/** The temporary directory of a test server. It is also removed when a test runner ends the process without closing the server. */
import { cpSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { makeTempDirectory, removeTempDirectory } from './temp-directory.ts';

const inUse = new Set<TestDirectory>();

function removeAll(): void {
  for (const directory of inUse) {
    try {
      directory.remove();
    } catch {
      // Its server is still writing. That must not change the exit code of the tests.
    }
  }
}

export class TestDirectory {
  private made: string | undefined;

  /** The directory is made when this is first read. */
  get path(): string {
    this.made ??= makeTempDirectory('tnatsd-test-');
    if (inUse.size === 0) process.on('exit', removeAll);
    inUse.add(this);
    return this.made;
  }

  /** Returns the path of `name` in this directory, which begins as a copy of `source` if that exists. */
  copyOf(source: string, name: string): string {
    const copy = join(this.path, name);
    if (!existsSync(copy) && existsSync(source))
      cpSync(source, copy, { recursive: true, dereference: true });
    return copy;
  }

  remove(): void {
    if (this.made !== undefined) removeTempDirectory(this.made);
    this.made = undefined;
    inUse.delete(this);
    if (inUse.size === 0) process.off('exit', removeAll);
  }
}
