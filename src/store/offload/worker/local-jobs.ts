/** Runs the jobs in the thread of the caller. */
import { asBuffer, freeMemory } from '../../../base/free-memory.ts';
import type { Turns } from '../../../platform/work-turns.ts';
import {
  eachRecord,
  type OpenCopy,
  openCopy,
  UnreadableBlockError,
} from '../../file/block-copy.ts';
import { checksumBytes, sizeAt } from '../../file/record.ts';
import { storeSizes } from '../../sizes.ts';
import { BadObjectError, describeFault, rejectionFor } from '../bad-object.ts';
import { ChunkWriter } from '../chunk-writer.ts';
import { MismatchError, toStubs } from '../conversions.ts';
import { downloadTable, isStoredAs } from '../download.ts';
import { ObjectWriter, SegmentReader, type SegmentSpan, segmentsMax } from '../object-format.ts';
import { PieceMeter } from '../piece-meter.ts';
import { type CheckedRun, RecordRun } from '../record-run.ts';
import type {
  BlockFeed,
  JobHost,
  ObjectFault,
  OffloadJobs,
  StubsJob,
  StubsResult,
  Uploaded,
  UploadJob,
} from './jobs.ts';
import { stubbedBlocksMax } from './jobs.ts';

export class LocalJobs implements OffloadJobs {
  private readonly host: JobHost;

  constructor(host: JobHost) {
    this.host = host;
  }

  async upload(
    job: UploadJob,
    signal: AbortSignal,
    feed: BlockFeed,
  ): Promise<Uploaded | undefined> {
    const object = new ObjectWriter(job.key, job.secret, job.bytesMax);
    const stubs = await this.fill(object, job.bytesMax, feed);
    if (object.segments === 0) return undefined;
    const body = object.finish(asBuffer(job.description));
    const result = { size: body.length, isStored: await this.put(job.key, body, signal), stubs };
    // After a failure, a socket might still refer to it.
    freeMemory(body);
    return result;
  }

  private async fill(
    object: ObjectWriter,
    bytesMax: number,
    feed: BlockFeed,
  ): Promise<Uploaded['stubs']> {
    const { turns } = this.host;
    const stubs: Uploaded['stubs'][number][] = [];
    const fullSegmentsMax = segmentsMax - stubbedBlocksMax - 1;
    const segmentBytes = Math.max(
      storeSizes.objectSegmentBytes,
      Math.ceil(bytesMax / fullSegmentsMax),
    );
    const segments = new ChunkWriter(segmentBytes, (chunk) => {
      object.add(new RecordRun(chunk));
      freeMemory(chunk);
    });
    for (let block = await nextBlock(feed, turns); block; block = await nextBlock(feed, turns)) {
      const [first, { stubsNumber }] = [object.segments, block];
      await eachRecord(block, turns, ({ buffer, view }, at, isLive) => {
        if (!isLive) return;
        const end = segments.copy(buffer, at, sizeAt(view, at)) + sizeAt(view, at);
        segments.view.setFloat64(end - checksumBytes, 0);
      });
      if (stubsNumber !== undefined) {
        segments.flush();
        stubs.push({ stubsNumber, chunks: await toStubs(block, object.readFrom(first), turns) });
      }
      freeMemory(block.records);
    }
    segments.flush();
    return stubs;
  }

  private async put(key: string, body: Buffer, signal: AbortSignal): Promise<boolean> {
    await this.host.bucket.put(key, body, signal);
    return isStoredAs(this.host.bucket, key, body, signal);
  }

  async makeStubs(
    { objects, secrets }: StubsJob,
    signal: AbortSignal,
    feed: BlockFeed,
  ): Promise<StubsResult> {
    const { bucket, turns } = this.host;
    const downloads: SegmentReader[] = [];
    let key = '';
    function* copies(): Generator<RecordRun, undefined> {
      for (const download of downloads) {
        key = download.span.key;
        for (let i = 0; i < download.count; i++) yield download.decode(i);
      }
    }
    try {
      for (const object of objects) {
        key = object.key;
        const table = await downloadTable(bucket, object, secrets, signal);
        const span = table.spanOf(table.segmentOf(object.first), table.segmentOf(object.last) + 1);
        downloads.push(await this.get(span, signal));
      }
      const block = await nextBlock(feed, turns);
      return block && { chunks: await toStubs(block, copies(), turns) };
    } catch (error) {
      if (error instanceof MismatchError)
        key = objects.find(({ last }) => last >= error.sequence)?.key ?? key;
      return { fault: faultOf(key, error) };
    } finally {
      for (const download of downloads) download.free();
    }
  }

  async download(span: SegmentSpan, signal: AbortSignal): Promise<(CheckedRun | string)[]> {
    const download = await this.get(span, signal);
    const runs: (CheckedRun | string)[] = [];
    const meter = new PieceMeter();
    // Many responses may arrive in one turn.
    for (let i = 0, mustWait = true; i < download.count; i++) {
      if (mustWait) await this.host.turns.next();
      const run = decodeOrExplain(download, i);
      runs.push(run);
      mustWait = typeof run !== 'string' && meter.add(run.records.length);
    }
    download.free();
    return runs;
  }

  private async get(span: SegmentSpan, signal: AbortSignal): Promise<SegmentReader> {
    const { key, offsets } = span;
    const range = { offset: offsets[0]!, length: offsets.at(-1)! - offsets[0]! };
    return new SegmentReader(span, await this.host.bucket.get(key, range, signal));
  }
}

async function nextBlock(
  feed: BlockFeed,
  turns: Turns,
): Promise<(OpenCopy & { stubsNumber: number | undefined }) | undefined> {
  for (let again = false; ; again = true) {
    const copy = await feed(again);
    try {
      return copy && { ...(await openCopy(copy, turns)), stubsNumber: copy.stubsNumber };
    } catch (error) {
      if (again || !(error instanceof UnreadableBlockError)) throw error;
    }
  }
}

/** Throws an error again that says nothing about the object. */
function faultOf(key: string, error: unknown): ObjectFault {
  const text = describeFault(key, error);
  if (text === undefined) throw error;
  const mismatch =
    error instanceof MismatchError
      ? { sequence: error.sequence, isAbsent: error.isAbsent }
      : undefined;
  return { key, text, rejection: rejectionFor(error), mismatch };
}

function decodeOrExplain(download: SegmentReader, index: number): CheckedRun | string {
  try {
    return download.decode(index).toChecked();
  } catch (error) {
    if (error instanceof BadObjectError) return error.message;
    throw error;
  }
}
