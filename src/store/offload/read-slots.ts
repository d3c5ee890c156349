/**
 * Limits the downloads of all readers of a server. A stream may begin one while it has fewer under way than are still free. So one
 * stream gets half of the slots, and however slow or many its reads are, another stream finds a free one.
 */
import { FewAtATime } from '../../base/few-at-a-time.ts';

/** Further reads of a stream fail at once. Consumers try again. */
export const waitingReadsMax = 2048;

export class ReadSlots {
  private readonly slots: FewAtATime;

  constructor(count: number) {
    this.slots = new FewAtATime(count, (own, all) => own < count - all);
  }

  run<T>(stream: object, work: () => Promise<T>): Promise<T> {
    return this.slots.waitingCount(stream) < waitingReadsMax
      ? this.slots.runFor(stream, work)
      : Promise.reject(new Error('too many reads wait for the bucket'));
  }
}
