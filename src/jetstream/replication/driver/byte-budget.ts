import { budgeted } from '../../../base/memory-budget.ts';

/** Bytes that all Raft groups of a server share, so that a thousand of them need no more memory than ten. */
export class ByteBudget {
  usedBytes = 0;
  private readonly bytesMax: number;
  private readonly waiting: { readonly bytes: number; readonly resolve: () => void }[] = [];

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  hasCapacity(bytes: number): boolean {
    return this.usedBytes + bytes <= budgeted(this.bytesMax);
  }

  /** Resolves when the bytes are taken, in the order of the calls. They are far less than the budget. */
  reserve(bytes: number): Promise<void> {
    return new Promise((resolve) => {
      this.waiting.push({ bytes, resolve });
      this.change(0);
    });
  }

  /** Takes bytes whether there is room or not, or gives them back. */
  change(bytes: number): void {
    const { waiting } = this;
    this.usedBytes += bytes;
    while (waiting.length > 0 && this.hasCapacity(waiting[0]!.bytes)) {
      const next = waiting.shift()!;
      this.usedBytes += next.bytes;
      next.resolve();
    }
  }
}
