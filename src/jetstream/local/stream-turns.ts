/**
 * Limits how many streams of the server are opened or closed at a time, because each needs memory, files and the disk.
 * Accounts take turns. An account that has none in progress waits only for the limit `most`, so neither a thousand
 * streams of another account nor some very slow ones keep it waiting.
 */
export const together = 8;
export const most = 32;

type Account = object;

export class StreamTurns {
  private readonly waiting = new Map<Account, (() => void)[]>();
  private readonly underWay = new Map<Account, number>();
  private total = 0;

  async run<T>(account: Account, work: () => Promise<T>): Promise<T> {
    await this.begin(account);
    try {
      return await work();
    } finally {
      this.end(account);
    }
  }

  private begin(account: Account): Promise<void> {
    return new Promise((resolve) => {
      const queue = this.waiting.get(account);
      if (queue === undefined) this.waiting.set(account, [resolve]);
      else queue.push(resolve);
      this.next();
    });
  }

  private end(account: Account): void {
    const left = (this.underWay.get(account) ?? 0) - 1;
    if (left > 0) this.underWay.set(account, left);
    else this.underWay.delete(account);
    this.total--;
    this.next();
  }

  private next(): void {
    for (const [account, queue] of this.waiting) {
      if (this.total >= most) return;
      if (this.total >= together && this.underWay.has(account)) continue;
      this.total++;
      this.underWay.set(account, (this.underWay.get(account) ?? 0) + 1);
      // Behind the others: the loop comes to it again when everybody had a turn.
      this.waiting.delete(account);
      const resolve = queue.shift();
      if (queue.length > 0) this.waiting.set(account, queue);
      resolve?.();
    }
  }
}
