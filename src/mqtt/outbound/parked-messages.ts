import { InFlightMessages } from './in-flight-messages.ts';

const weightMax = 16 * 1024 * 1024;

interface Parked {
  readonly inFlightMessages: InFlightMessages;
  readonly sequence: number;
  readonly weight: number;
}

/**
 * The packet identifiers of sessions whose clients may come back to this server. Beyond the limit the oldest are
 * forgotten: their messages come again from the consumers, those of QoS 1 under other identifiers.
 */
export class ParkedMessages {
  private readonly parked = new Map<string, Parked>();
  private weight = 0;

  /** `sequence` is that of the session's record. */
  park(hash: string, sequence: number, inFlightMessages: InFlightMessages): void {
    if (inFlightMessages.isUnused) return;
    const weight = inFlightMessages.park();
    this.remove(hash);
    this.parked.set(hash, { inFlightMessages, sequence, weight });
    this.weight += weight;
    for (const oldest of this.parked.keys()) {
      if (this.weight <= weightMax) break;
      this.remove(oldest);
    }
  }

  /** New ones if the record has changed: the session was elsewhere meanwhile. */
  take(hash: string, sequence: number): InFlightMessages {
    const found = this.remove(hash);
    return found?.sequence === sequence ? found.inFlightMessages : new InFlightMessages();
  }

  remove(hash: string): Parked | undefined {
    const found = this.parked.get(hash);
    this.weight -= found?.weight ?? 0;
    this.parked.delete(hash);
    return found;
  }
}
