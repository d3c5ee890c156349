/**
 * The threads on which a disk may wait. Node's pool also verifies signatures and looks up names, so a store must not take all of it:
 * a disk that hangs would block logins and new routes.
 */
import { FewAtATime } from '../../base/few-at-a-time.ts';
import type { FileThread } from '../files/file-thread.ts';
import { fileThread } from './node-file-threads.ts';

export interface DiskLane {
  /** Runs calls that take one thread of the pool at a time. Owners take turns while they have to wait. */
  readonly inPool: <Result>(call: () => Promise<Result>, owner?: object) => Promise<Result>;
  readonly thread: Pick<FileThread, 'run'>;
}

/** The command sets this variable before Node makes the pool. A program that embeds the server may have Node's default. */
const poolThreads = Number(process.env.UV_THREADPOOL_SIZE) || 4;
const places = new FewAtATime(Math.max(1, Math.floor(0.75 * poolThreads)));

export const storeLane: DiskLane = {
  inPool: (call, owner = places) => places.runFor(owner, call),
  thread: fileThread,
};

/** It shares no queue with the store. */
export const freeLane: DiskLane = {
  inPool: (call) => call(),
  thread: { run: () => undefined },
};
