/**
 * The sizes of all rings, windows and queues between the main thread and its I/O workers, in bytes. They are a parameter of both
 * sides, so that the simulator can shrink them (`test/sim/sim-workers.ts`) and reach full rings and closed windows with little traffic.
 */
import type { ChannelSizes } from '../platform/threads/channel.ts';

/** How many bytes of one stream may be on their way, and after how many the receiver sends credit. */
export interface Window {
  readonly max: number;
  /** It must not be larger than the window, or both sides would wait for each other. */
  readonly creditAfter: number;
}

export interface WorkerSizes {
  readonly channel: ChannelSizes;
  /** It starts at `first`, so that a peer that has not logged in costs little, and doubles with each credit. */
  readonly inbound: Window & { readonly first: number };
  readonly outbound: Window;
  /** Input that waits in the main thread is joined to pieces of at least this size. */
  readonly joinedBytes: number;
}

export const workerSizes: WorkerSizes = {
  channel: {
    ringBytes: 1 << 20,
    frameBytesMax: 128 << 10,
    turnBytesMax: 512 << 10,
    ringEarlyBytes: 128 << 10,
    timedBytes: 4 << 10,
  },
  inbound: { first: 16 << 10, max: 256 << 10, creditAfter: 8 << 10 },
  outbound: { max: 512 << 10, creditAfter: 64 << 10 },
  joinedBytes: 1024,
};
