import type { Connection } from '../connection/connection.ts';

/** Hot: a client's messages are counted on its connection; server and account learn of them once per read. */
export class InputCount {
  private readonly connection: Connection;
  private countedMsgs = 0;
  private countedBytes = 0;

  constructor(connection: Connection) {
    this.connection = connection;
  }

  count(): void {
    const { connection } = this;
    const msgs = connection.inMsgs - this.countedMsgs;
    if (msgs === 0) return;
    const bytes = connection.inBytes - this.countedBytes;
    this.countedMsgs = connection.inMsgs;
    this.countedBytes = connection.inBytes;
    const { counters, clock } = connection.host;
    counters.inMsgs += msgs;
    counters.inBytes += bytes;
    counters.inClientMsgs += msgs;
    counters.inClientBytes += bytes;
    connection.account.traffic.inMsgs += msgs;
    connection.account.traffic.inBytes += bytes;
    connection.noteInput(clock.nowMs());
  }
}
