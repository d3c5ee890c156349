/**
 * Keeps messages to a stream in order when another server fails, without a round trip for each of them.
 *
 * A message can be lost with the stream's leader, while a later one reaches the successor. Messages that are sent together take the
 * same way, so a failure loses none before one that is stored. The next round begins when all of them are confirmed.
 */
export class InRounds {
  /** The result of the last message, until it is confirmed. After a failure it stays, so that nothing more is sent. */
  private last: Promise<unknown> | undefined;
  /** A round has begun in this synchronous run. */
  private isOpen = false;
  private nextRound: Promise<unknown> | undefined;

  /** Calls `send` in its round. Resolves only after the earlier messages have, and rejects if one of them does. */
  run<T>(send: () => Promise<T>): Promise<T> {
    const { last } = this;
    if (last === undefined) {
      this.isOpen = true;
      void Promise.resolve().then(() => (this.isOpen = false));
    } else if (!this.isOpen) this.nextRound ??= last.then(() => (this.nextRound = undefined));
    const sent = this.nextRound?.then(send) ?? send();
    const result = Promise.all([sent, last]).then(([value]) => value);
    this.last = result;
    const onConfirmed = (): void => {
      if (this.last === result) this.last = undefined;
    };
    result.then(onConfirmed, () => {});
    return result;
  }
}
