/** Makes sure that the bucket has all messages up to a sequence, for a backup that leaves them out. */
import { sleep, within } from '../../platform/waits.ts';
import type { HistoryGuard } from './history-guard.ts';
import type { MissingObjects } from './missing-objects.ts';
import type { OffloadContext } from './offload-context.ts';
import { checkUpload, objectsOfWhole } from './upload-checks.ts';
import type { Uploads } from './uploads.ts';

interface FlushParts {
  readonly guard: HistoryGuard;
  readonly uploads: Uploads;
  readonly missing: MissingObjects;
}

interface Flush {
  readonly through: number;
  readonly done: Promise<void>;
  endedMs: number;
}

const pauseMs = 100;
/** A result that nobody has asked for within this time says nothing about the bucket any more. */
const keptMs = 30_000;

export class Flushes {
  private readonly context: OffloadContext;
  private readonly parts: FlushParts;
  private flush: Flush | undefined;

  constructor(context: OffloadContext, parts: FlushParts) {
    this.context = context;
    this.parts = parts;
  }

  /** Resolves with false if the work goes on after `waitMs`. Rejects with what has failed; the next call begins anew. */
  async wait(through: number, waitMs: number): Promise<boolean> {
    const { clock, timers } = this.context.host;
    if (this.flush === undefined || this.flush.endedMs < clock.monotonicMs() - keptMs) {
      const done = this.run(through).finally(() => (begun.endedMs = clock.monotonicMs()));
      const begun: Flush = { through, done, endedMs: Number.POSITIVE_INFINITY };
      this.flush = begun;
    }
    const { flush } = this;
    try {
      return (
        (await within(
          timers,
          waitMs,
          flush.done.then(() => flush.through >= through),
        )) === true
      );
    } finally {
      if (this.flush === flush && Number.isFinite(flush.endedMs)) this.flush = undefined;
    }
  }

  private async run(through: number): Promise<void> {
    const { context } = this;
    const { guard, uploads, missing } = this.parts;
    if (through > context.store.lastSequence)
      throw new Error(`the stream has not reached sequence ${through}`);
    await context.objects.refresh();
    await this.until(() => guard.confirm(() => false));
    for (const object of objectsOfWhole(context)) await checkUpload(context, object);
    const last = guard.makeDraft();
    await this.until(() => uploads.hurry(last));
    if (!(await missing.search())) throw new Error('the bucket lacks objects of the stream');
    await this.until(() => guard.confirm(() => true));
  }

  private async until(isDone: () => Promise<unknown>): Promise<void> {
    const { host, owner, signal } = this.context;
    for (; ; await sleep(host.timers, pauseMs)) {
      if (signal.aborted || owner.role !== 'leader' || owner.direction !== 'bucket')
        throw new Error('this server does not upload the stream');
      if (await isDone()) return;
    }
  }
}
