/** What a delete needs of the quarantine for deleted streams (recovery/deleted-streams.ts). */
import { rfc3339 } from '../../base/rfc3339.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import type { Stream } from './stream.ts';

/** What one server had of a stream when it was deleted. */
export interface DeletedCopy {
  /** It tells the stream from others that had its name. */
  readonly created: string;
  readonly messages: number;
  readonly lastSequence: number;
  /** The end of its Raft log. Both are 0 without one. */
  readonly term: number;
  readonly index: number;
  /** It was waiting for a repair, or was being filled. */
  readonly isFaulty: boolean;
  /** The server has learned of the delete later, so it may lack the last changes. */
  readonly wasAway: boolean;
  /** The names of its durable consumers: those that have files, and those that are lost because they had none. */
  readonly consumers: readonly string[];
  readonly consumersInMemory: readonly string[];
}

export interface StreamKeeper {
  /** The option `keep_deleted`, which is 0 if it is off. */
  readonly configuredMs: number;
  readonly lacksSpace: boolean;
  /**
   * Moves a stream that nobody has open into quarantine, or deletes it if the disk has no room for that. `path` is relative to the
   * store. Rejects with any other error of the disk.
   */
  keep(path: string, label: string, copy?: DeletedCopy): Promise<void>;
  /** This folder of `strays` is not removed while `work` runs. */
  reserve(folder: string, work: () => Promise<void>): Promise<void>;
  /** Removes the entries that are due, and goes on doing so until none is left. */
  watch(): void;
  stop(): Promise<void>;
}

/** Decides whether `keep_deleted` applies to a stream that is being deleted, and logs it if only the space is missing. */
export function isWorthKeeping(stream: Stream): boolean {
  const { config, store, replica, host, label } = stream;
  const { deletedStreams } = stream.account.js;
  if (!deletedStreams?.configuredMs || config.storage !== 'file' || stream.isWithheld) return false;
  // The first message of a replica may still be in its log.
  if (replica === undefined && !hasHadMessages(config, store.stagedLastSequence)) return false;
  if (!deletedStreams.lacksSpace) return true;
  host.logger.warn(
    `Stream ${label} is deleted at once in spite of keep_deleted, because the disk has too little free space`,
  );
  return false;
}

export function hasHadMessages({ first_seq }: StreamConfig, lastSequence: number): boolean {
  return lastSequence >= Math.max(1, Number(first_seq ?? 0n));
}

/** The consumers of a kept stream are only closed, but to their clients they are deleted. */
export function announceDeleted({ consumers }: Stream): void {
  for (const consumer of consumers) {
    consumer.events.deleted();
    consumer.leader?.pull?.close(true);
  }
}

/** Call it while the stream is open. */
export function describeDeleted({ createdNs, store, consumers, replica }: Stream): DeletedCopy {
  const { msgs: messages, lastSequence } = store.state();
  const durable = [...consumers.listed()].filter(({ config }) => config.durable_name);
  const namesOf = (inMemory: boolean): string[] =>
    durable
      .flatMap(({ name, config }) => (Boolean(config.mem_storage) === inMemory ? name : []))
      .sort();
  return {
    created: rfc3339(createdNs),
    messages,
    lastSequence,
    term: replica?.group.core.lastTerm ?? 0,
    index: replica?.group.core.lastIndex ?? 0,
    isFaulty: replica?.rights.leads === false,
    wasAway: false,
    consumers: namesOf(false),
    consumersInMemory: namesOf(true),
  };
}
