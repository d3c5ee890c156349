/**
 * The work of offloading that handles the bytes of messages. A job is described by plain values, and so is its result, so it can run
 * in another thread. It decides nothing, and has no access to the store: it gets copies of blocks from its caller.
 */
import type { Turns } from '../../../platform/work-turns.ts';
import type { Bucket } from '../../../s3/bucket.ts';
import type { BlockCopy } from '../../file/block-copy.ts';
import type { SequenceRange } from '../../range-set.ts';
import type { Rejection } from '../bad-object.ts';
import type { SegmentSpan } from '../object-format.ts';
import type { CheckedRun } from '../record-run.ts';

export interface UploadJob {
  readonly key: string;
  /** It encrypts the object, unless it is empty. */
  readonly secret: string;
  readonly description: Uint8Array;
  /** The most that the messages can take. */
  readonly bytesMax: number;
}

export interface Uploaded {
  readonly size: number;
  /** The bucket has returned the same bytes. */
  readonly isStored: boolean;
  /** They were compared with the bytes that were sent, so they may be used only if the object is stored. */
  readonly stubs: readonly { readonly stubsNumber: number; readonly chunks: Uint8Array[] }[];
}

export interface FedBlock extends BlockCopy {
  /** An upload makes the stubs of such a block too, and returns them under this number. */
  readonly stubsNumber?: number;
}

/** Each of them ends a segment early, and an object has room for only so many. */
export const stubbedBlocksMax = 64;

export interface StubsJob {
  /** The objects that should have the messages of the block, each with the range that it is used for. They ascend. */
  readonly objects: readonly (SequenceRange & { readonly key: string; readonly size: number })[];
  readonly secrets: readonly string[];
}

/** Why an object cannot replace the messages of a block. */
export interface ObjectFault {
  readonly key: string;
  readonly text: string;
  readonly rejection: Rejection;
  /** The first message that the object lacks or has otherwise, if that is the reason. */
  readonly mismatch: { readonly sequence: number; readonly isAbsent: boolean } | undefined;
}

/** Undefined: the block has changed, and there is nothing to say. */
export type StubsResult =
  { readonly chunks: Uint8Array[] } | { readonly fault: ObjectFault } | undefined;

/**
 * Resolves with the next block of a job, or with undefined if there is none. `again` asks for the same one by way of the store's own
 * checks, because its file could not be read.
 */
export type BlockFeed = (again: boolean) => Promise<FedBlock | undefined>;

/** Each rejects with a `BucketError` in an outage, and with the error of its feed. */
export interface OffloadJobs {
  /** Makes an object of the live messages, uploads it, and reads it back. Undefined: there were none. */
  upload(job: UploadJob, signal: AbortSignal, feed: BlockFeed): Promise<Uploaded | undefined>;
  /** Downloads the messages of one block, compares them, and makes their stubs. */
  makeStubs(job: StubsJob, signal: AbortSignal, feed: BlockFeed): Promise<StubsResult>;
  /** Gets segments with one request. A text stands for a segment that is damaged, and says how. */
  download(job: SegmentSpan, signal: AbortSignal): Promise<(CheckedRun | string)[]>;
}

export interface JobHost {
  readonly bucket: Bucket;
  readonly turns: Turns;
}
