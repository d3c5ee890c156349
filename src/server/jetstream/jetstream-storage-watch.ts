/**
 * Tells the system account once when the disk has no room for JetStream, under nats-server's advisory, and the log
 * when writing works again. nats-server disables JetStream then; here publishes are refused as long as it lasts.
 */
import type { JetStream } from '../../jetstream/local/jetstream.ts';
import type { Timer } from '../../platform/clock.ts';

const everyMs = 250;
const subject = '$JS.EVENT.ADVISORY.SERVER.OUT_OF_STORAGE';
const type = 'io.nats.jetstream.advisory.v1.server_out_of_space';

export class JetStreamStorageWatch {
  private readonly js: JetStream;
  private readonly timer: Timer;
  private known: string | undefined;

  constructor(js: JetStream) {
    this.js = js;
    this.timer = js.host.timers.every(everyMs, () => this.look());
  }

  private look(): void {
    const { committer, host } = this.js;
    const { error } = committer;
    const before = this.known;
    this.known = error;
    if (error === undefined) {
      if (before !== undefined) host.logger.notice('JetStream store: writing works again');
      return;
    }
    if (isFull(error) && (before === undefined || !isFull(before))) this.tell();
  }

  private tell(): void {
    const { js } = this;
    js.host.publishSystem(subject, () => ({
      ...js.typed(type),
      server: js.host.serverName,
      server_id: js.host.serverId,
      cluster: '',
      domain: js.domain === '' ? undefined : js.domain,
    }));
  }

  close(): void {
    this.timer.clear();
  }
}

function isFull(error: string): boolean {
  return /ENOSPC|EDQUOT/.test(error);
}
