/**
 * A crash can leave a QoS 2 message in `$MQTT_qos2in` although `$MQTT_msgs` has stored its copy. That stream knows the id of the copy
 * only for its duplicate window, and the client may repeat its PUBREL much later. So each server that has the stream looks for such
 * messages within the window, and stores a mark beside them. The window does not end while that is impossible: it begins again at a
 * start (jetstream/stream/recover-msg-ids.ts), and when a look fails.
 */

import type { Timer } from '../../platform/clock.ts';
import { lineValue } from '../message/headers.ts';
import type { LocalStream, LocalStreams } from '../mqtt-host.ts';
import type { JsClient, Loaded } from '../stored/js-client.ts';
import { prefixes, streams } from '../stored/names.ts';
import { Span } from '../wire/span.ts';

const everyMs = 30_000;
/** A mark has the subject of its message with this ending, and the id of the copy as its payload. */
export const markSuffix = '-copied';
/** Like every name that begins with `Nmqtt-R`, it is left out of the published copy, also by older versions. */
export const idName = 'Nmqtt-ReleaseId';

/** The `Nats-Msg-Id` of its copy. nats-server and older versions store none. `domain` is percent-encoded. */
export function copyIdOf({ lines, sequence }: Loaded, domain: string): string {
  return (
    lineValue(lines, idName) ?? (domain === '' ? `q2-${sequence}` : `q2-${domain}-${sequence}`)
  );
}

export class CopyMarks {
  private readonly js: JsClient;
  private readonly local: LocalStreams;
  private readonly timer: Timer;
  private isLooking = false;
  /** The last sequence at the look before. Later messages are probably being released right now. */
  private through = Number.POSITIVE_INFINITY;

  constructor(js: JsClient, local: LocalStreams) {
    this.js = js;
    this.local = local;
    this.timer = js.host.timers.every(everyMs, () => this.look());
  }

  look(): void {
    const { js } = this;
    const copies = this.local(streams.messages);
    if (copies === undefined || this.local(streams.unreleased)?.store.state().msgs === 0) return;
    if (this.isLooking) return;
    this.isLooking = true;
    void this.markAll(copies)
      .catch((error: unknown) => {
        copies.ingest.dedupe.prolong(js.host.expiryClock.nowMs());
        js.host.logger.debug(`MQTT is unable to look for interrupted releases: ${String(error)}`);
      })
      .then(() => (this.isLooking = false));
  }

  close(): void {
    this.timer.clear();
  }

  private async markAll(copies: LocalStream): Promise<void> {
    const { js, through } = this;
    const last = Number((await js.stateOf(streams.unreleased)).last_seq);
    for await (const one of js.loadAll(streams.unreleased, `${prefixes.unreleased}>`)) {
      if (one.sequence > Math.min(through, last)) break;
      await (one.subject.endsWith(markSuffix) ? this.removeIfStale(one) : this.mark(one, copies));
    }
    this.through = last;
  }

  private async mark(kept: Loaded, { ingest, store }: LocalStream): Promise<void> {
    const { js } = this;
    const id = copyIdOf(kept, js.domainInIds);
    const sequence = ingest.dedupe.find(id, 0);
    // The window also has the ids of messages that are not committed yet.
    if (sequence === 0 || sequence > store.state().lastSequence) return;
    const subject = kept.subject + markSuffix;
    if ((await js.loadLast(streams.unreleased, subject)) === undefined)
      await js.put(subject, '', Span.of(id));
  }

  private async removeIfStale({ subject, sequence, payload }: Loaded): Promise<void> {
    const { js } = this;
    const kept = await js.loadLast(streams.unreleased, subject.slice(0, -markSuffix.length));
    if (kept === undefined || copyIdOf(kept, js.domainInIds) !== payload.toString('latin1'))
      await js.remove(streams.unreleased, sequence);
  }
}
