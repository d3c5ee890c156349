/**
 * A note in the journal which says that an interest stream may have messages that no consumer needs. It is written before the
 * change that causes this, and dropped after the sweep. A start that finds it sweeps the stream.
 *
 * A start must not do that without cause: messages may be waiting for a consumer that was in memory, or that is restored later.
 */
import { commitAlone } from '../../store/commit/commit-alone.ts';
import type { StreamContext } from '../stream/stream-context.ts';

type StreamView = Pick<StreamContext, 'account' | 'name'>;

const content = Buffer.of(1);

export class SweepNote {
  private readonly stream: StreamView;

  constructor(stream: StreamView) {
    this.stream = stream;
  }

  private get key(): string {
    const { account, name } = this.stream;
    return `${account.storeParts(name).path}/sweep`;
  }

  get isThere(): boolean {
    return this.stream.account.js.committer.takeNotes(this.key).length > 0;
  }

  async write(): Promise<void> {
    if (this.isThere) return;
    await commitAlone(this.stream.account.js.committer, (batch) => batch.note(this.key, content));
  }

  drop(): void {
    this.stream.account.js.committer.dropNotes(this.key);
  }
}
