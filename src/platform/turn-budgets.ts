/**
 * How long each kind of work may run in one turn of the event loop, in milliseconds, before the others get their turn.
 *
 * Each kind counts its own time, and checks it between two pieces. So a turn in which all kinds are busy lasts about as long as
 * their sum. A new kind of long work needs no budget of its own: it uses `work-turns.ts`. ARCHITECTURE.md has the same list.
 */
export const turnBudgetsMs = {
  /** Reading and handling the input of all sockets of a thread (`transport/read-turn.ts`). */
  socketReads: 10,
  /** Reading the frames of one I/O worker, or those of the main thread in a worker (`threads/channel.ts`). */
  channelReads: 4,
  /** Handling the input of one connection that an I/O worker serves (`io/remote-stream.ts`). */
  remoteStreamReads: 4,
  /** Applying the committed entries of one Raft group (`jetstream/replication/driver/apply-queue.ts`). */
  raftApply: 8,
  /** Heartbeats and election timeouts of all Raft groups (`jetstream/replication/driver/raft-alarms.ts`). They must not fall behind other work. */
  raftTimers: 50,
  /** The pieces of all long work (`work-turns.ts`). */
  longWork: 4,
  /** Beginning short jobs, such as API requests (`paced-jobs.ts`). */
  shortJobs: 4,
  /** The deliveries of all consumers (`jetstream/consumer/leader/delivery-turns.ts`). */
  deliveries: 3,
} as const;
