import type { CommitFile } from './committer.ts';

/** Reads a whole file, with what the committer has not written yet. Undefined: there is none. */
export async function readCommitted(file: CommitFile): Promise<Buffer | undefined> {
  try {
    const bytes = Buffer.alloc(await file.size());
    return bytes.subarray(0, await readFully(file, bytes, 0));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

/** Fills the buffer from `position` on. Resolves with the number of bytes, which is smaller if the file ends first. */
export async function readFully(
  file: CommitFile,
  bytes: Buffer,
  position: number,
): Promise<number> {
  let done = 0;
  while (done < bytes.length) {
    const count = await file.read(bytes, done, bytes.length - done, position + done);
    if (count === 0) break;
    done += count;
  }
  return done;
}
