/**
 * Holds back the input of several channels while one of them cannot send.
 *
 * The channels report every change themselves, and a reader that is held back is in `held`. So the end of a congestion reaches every
 * reader, whichever channel ends it and whatever woke that channel.
 */
export class Congestion {
  private fullChannels = 0;
  private readonly held: (() => void)[] = [];

  get isOn(): boolean {
    return this.fullChannels > 0;
  }

  /** Calls `read` once, when no channel is full. It may be called only while `isOn`. */
  hold(read: () => void): void {
    this.held.push(read);
  }

  onFull(): void {
    this.fullChannels++;
  }

  /** A reader may fill a channel again. The others then keep their places, so that each gets its turn. */
  onSpace(): void {
    this.fullChannels--;
    while (!this.isOn && this.held.length > 0) this.held.shift()!();
  }
}
