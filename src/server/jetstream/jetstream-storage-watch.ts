/**
 * Tells the system account once when the disk has no room for JetStream, under nats-server's advisory, and the log
 * when writing works again. nats-server disables JetStream then; here publishes are refused as long as it lasts.
 * It also reports a disk that hangs, to the log and to /healthz.
 */
import type { JetStream } from '../../jetstream/local/jetstream.ts';
import type { Timer } from '../../platform/clock.ts';
import { type DiskWatch, hangsAfterMs } from '../../platform/files/disk-watch.ts';

const everyMs = 250;
const hangError = `JetStream disk hangs: a write or sync has not returned for more than ${hangsAfterMs / 1000} s`;
const subject = '$JS.EVENT.ADVISORY.SERVER.OUT_OF_STORAGE';
const type = 'io.nats.jetstream.advisory.v1.server_out_of_space';

export class JetStreamStorageWatch {
  private readonly js: JetStream;
  private readonly timer: Timer;
  private hadError = false;
  private wasFull = false;

  constructor(js: JetStream, disk: DiskWatch) {
    this.js = js;
    this.timer = js.host.timers.every(everyMs, () => {
      this.setHanging(disk.tick(everyMs));
      this.look();
      js.diskSpace.check();
    });
  }

  private setHanging(hangs: boolean): void {
    const { js } = this;
    if (hangs === (js.hangError !== undefined)) return;
    js.hangError = hangs ? hangError : undefined;
    if (hangs) js.host.logger.error(`${hangError}. Check the volume of ${js.storeDir}`);
    else js.host.logger.notice('JetStream disk responds again');
  }

  private look(): void {
    const { committer, host, isDiskFull } = this.js;
    const { error } = committer;
    if (error === undefined && this.hadError)
      host.logger.notice('JetStream store: writing works again');
    if (isDiskFull && !this.wasFull) this.tell();
    this.hadError = error !== undefined;
    this.wasFull = isDiskFull;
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
