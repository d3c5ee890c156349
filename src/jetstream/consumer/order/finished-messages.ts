/**
 * Hot: messages that are finished, and keep their keys until that is committed. Otherwise a crash could bring one back behind
 * its successor. Those of a turn are committed together. They are at most as many as were pending.
 */
import type { Timer } from '../../../platform/clock.ts';
import type { JetStreamHost } from '../../context/jetstream-host.ts';
import type { LeaderContext } from '../leader/leader-context.ts';

const retryMs = 250;

export class FinishedMessages {
  private readonly host: JetStreamHost;
  private readonly leader: Pick<LeaderContext, 'log'>;
  private readonly onCommitted: (sequences: readonly number[]) => void;
  private gathered: number[] = [];
  private retry: Timer | undefined;
  private isClosed = false;

  constructor(
    host: JetStreamHost,
    leader: Pick<LeaderContext, 'log'>,
    onCommitted: (sequences: readonly number[]) => void,
  ) {
    this.host = host;
    this.leader = leader;
    this.onCommitted = onCommitted;
  }

  add(sequence: number): void {
    if (this.gathered.push(sequence) === 1) this.host.scheduler.endOfTurn(this.commit);
  }

  close(): void {
    this.isClosed = true;
    this.retry?.clear();
  }

  private readonly commit = (): void => {
    const sequences = this.gathered;
    if (this.isClosed || sequences.length === 0) return;
    this.gathered = [];
    this.leader.log.commitFinished(sequences, (error) => {
      if (this.isClosed) return;
      if (error === undefined) this.onCommitted(sequences);
      else this.commitLater(sequences);
    });
  };

  private commitLater(sequences: readonly number[]): void {
    this.gathered = this.gathered.concat(sequences);
    this.retry ??= this.host.timers.after(retryMs, () => {
      this.retry = undefined;
      this.commit();
    });
  }
}
