/** Brings consumers in line with a stream that has removed many messages from its front without naming each of them. */
import type { Consumer } from './consumer.ts';

export class FrontCuts {
  private readonly counting = new Map<Consumer, Promise<void>>();
  /** The consumers that have to be counted (again), and whether what they lose counts as missed. */
  private readonly due = new Map<Consumer, boolean>();

  get isCounting(): boolean {
    return this.counting.size > 0;
  }

  /** Resolves when `num_pending` is right for the cuts so far. */
  async counted(): Promise<void> {
    await Promise.all(this.counting.values());
  }

  /** `quietly` and `byLimits` are as in `Consumer.onRemoved`. */
  follow(consumer: Consumer, through: number, quietly: boolean, byLimits: boolean): void {
    const { pending, redeliveries, nextSequence } = consumer.state;
    const known = new Set<number>();
    for (let slot = 0; slot < pending.slots && pending.sequence(slot) <= through; slot++) {
      if (pending.isLive(slot)) known.add(pending.sequence(slot));
    }
    for (const sequence of redeliveries.keys()) if (sequence <= through) known.add(sequence);
    for (const sequence of known) consumer.onRemoved(sequence, quietly, byLimits);
    if (nextSequence > through) return;
    this.due.set(consumer, byLimits);
    if (!this.counting.has(consumer)) this.counting.set(consumer, this.count(consumer));
  }

  private async count(consumer: Consumer): Promise<void> {
    do {
      const isMissed = this.due.get(consumer) === true && consumer.isLeader;
      this.due.delete(consumer);
      const onFewer = (count: number): void => {
        if (isMissed) consumer.marks.onMissed(count, consumer.nowMs);
      };
      await consumer.count.recount(onFewer).catch((error: unknown) => consumer.complain(error));
    } while (this.due.has(consumer));
    this.counting.delete(consumer);
  }
}
