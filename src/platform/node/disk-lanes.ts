/**
 * The threads on which a disk may wait. Node's pool also verifies signatures and looks up names, so a store must not take all of it:
 * a disk that hangs would block logins and new routes.
 */
import { FewAtATime } from '../../base/few-at-a-time.ts';
import type { FileThread } from '../files/file-thread.ts';
import { fileThread } from './node-file-threads.ts';

/** Begins a call of `fs`. Its callbacks take half the time of its promises on our side of the call. */
export type PoolCall<Result> = (done: (error: Error | null, result?: Result) => void) => void;

export interface DiskLane {
  /** Runs a call that takes one thread of the pool at a time. Owners take turns while they have to wait. */
  readonly inPool: <Result = void>(call: PoolCall<Result>, owner?: object) => Promise<Result>;
  readonly thread: Pick<FileThread, 'run'>;
}

/** The command sets this variable before Node makes the pool. A program that embeds the server may have Node's default. */
const poolThreads = Number(process.env.UV_THREADPOOL_SIZE) || 4;

function poolOf(threads: number): DiskLane['inPool'] {
  const places = new FewAtATime(threads);
  return <Result>(call: PoolCall<Result>, owner: object = places) =>
    new Promise<Result>((resolve, reject) => {
      const done = (error: Error | null, result?: Result): void => {
        places.leave(owner);
        if (error) reject(error);
        else resolve(result as Result);
      };
      places.enter(owner, () => {
        try {
          call(done);
        } catch (error) {
          // Node has refused the arguments.
          void Promise.resolve(error as Error).then(done);
        }
      });
    });
}

export const storeLane: DiskLane = {
  inPool: poolOf(Math.max(1, Math.floor(0.75 * poolThreads))),
  thread: fileThread,
};

/** It shares no queue with the store. */
export const freeLane: DiskLane = {
  inPool: poolOf(Number.POSITIVE_INFINITY),
  thread: { run: () => undefined },
};
