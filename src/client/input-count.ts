import type { Connection } from '../connection/connection.ts';

/** Hot: a client's messages are counted on its connection; server and account learn of them once per read. */
export class InputCount {
  private readonly connection: Connection;
  private countedMsgs = 0;
  private countedBytes = 0;
  /** It has sent a SUB or UNSUB, which is activity, too. */
  hasChangedInterest = false;

  constructor(connection: Connection) {
    this.connection = connection;
  }

  count(nowMs: number): void {
    const { connection } = this;
    const msgs = connection.inMsgs - this.countedMsgs;
    if (msgs === 0 && !this.hasChangedInterest) return;
    this.hasChangedInterest = false;
    const bytes = connection.inBytes - this.countedBytes;
    this.countedMsgs = connection.inMsgs;
    this.countedBytes = connection.inBytes;
    const { counters } = connection.host;
    counters.inMsgs += msgs;
    counters.inBytes += bytes;
    counters.inClientMsgs += msgs;
    counters.inClientBytes += bytes;
    connection.account.traffic.inMsgs += msgs;
    connection.account.traffic.inBytes += bytes;
    connection.noteInput(nowMs);
  }
}
