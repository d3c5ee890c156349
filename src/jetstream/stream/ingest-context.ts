/** What the steps of a message on its way into a stream see of ingest.ts, which has the meaning of each. */

import type { Deliverer } from '../../deliver/deliver.ts';
import type { StreamStore } from '../../store/stream-store.ts';
import type { ApiError } from '../errors/api-error.ts';
import type { BatchCapacity } from './batches/batch-checks.ts';
import type { Candidate } from './candidate.ts';
import type { DedupeWindow } from './dedupe-window.ts';
import type { IngestClock } from './ingest-clock.ts';
import type { IngestRules } from './ingest-rules.ts';
import type { Tail } from './publish-checks.ts';
import type { PublishResponses } from './publish-responses.ts';
import type { RefusalStreak } from './refusal-streak.ts';
import type { Stager } from './stager.ts';
import type { StreamContext } from './stream-context.ts';

export interface IngestContext extends Tail {
  readonly stream: StreamContext;
  readonly store: StreamStore;
  readonly rules: IngestRules;
  readonly dedupe: DedupeWindow;
  readonly responses: PublishResponses;
  readonly refusals: RefusalStreak;
  readonly clock: IngestClock;
  readonly budget: { errorFor(bytes: number): ApiError | undefined };
  readonly stager: Stager;
  readonly deliverer: Deliverer;
  lastMsgId: string;
  readonly mayMakeRoom: boolean;
  isWanted(subject: string): boolean;
  refusal(subject: string, header: number, payload: number, rollup: boolean): ApiError | undefined;
  accountError(c: Candidate): ApiError | undefined;
  checkLast(c: Candidate): ApiError | undefined;
  admitChecked(c: Candidate): number;
  batchCapacity(): BatchCapacity | undefined;
}
