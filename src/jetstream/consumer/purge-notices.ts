/**
 * Moves consumers to the first message of their stream after a purge of some of their subjects. That is right at any later time
 * too, so many consumers are moved in pieces, and once for all purges that come before their pass begins.
 */

import { eachInPieces, inTurns, turnsOfAccount } from '../../platform/work-turns.ts';
import type { StreamContext } from '../stream/stream-context.ts';
import type { Consumer } from './consumer.ts';

const consumersPerPiece = 128;

interface Pass {
  /** The same list comes with every purge, and may be long. */
  readonly lists: Set<readonly Consumer[]>;
  readonly others: Set<Consumer>;
}

export class PurgeNotices {
  private readonly stream: StreamContext;
  /** The pass that has not begun. */
  private next: Pass | undefined = undefined;
  private lastPass: Promise<void> | undefined = undefined;

  constructor(stream: StreamContext) {
    this.stream = stream;
  }

  /** Undefined: they are few, and have been moved. */
  tell(unfiltered: readonly Consumer[], others: readonly Consumer[]): Promise<void> | undefined {
    if (unfiltered.length + others.length <= consumersPerPiece) {
      for (const consumer of [...unfiltered, ...others]) this.move(consumer);
      return undefined;
    }
    if (this.next === undefined) {
      this.next = { lists: new Set(), others: new Set() };
      this.lastPass = this.run(this.next, this.lastPass);
    }
    this.next.lists.add(unfiltered);
    for (const consumer of others) this.next.others.add(consumer);
    return this.lastPass;
  }

  private async run({ lists, others }: Pass, before: Promise<void> | undefined): Promise<void> {
    const turns = turnsOfAccount(this.stream.account);
    await before?.catch(() => {});
    await turns.next();
    this.next = undefined;
    for (const list of lists) for (const consumer of list) others.add(consumer);
    await inTurns(
      turns,
      eachInPieces(others, consumersPerPiece, (consumer) => this.move(consumer)),
    );
  }

  private move(consumer: Consumer): void {
    const { closed, store } = this.stream;
    if (!closed && !consumer.closed) consumer.leader?.onPurged(store.state().firstSequence);
  }
}
