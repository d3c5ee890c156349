/** How the members of all groups tell each other their digests: on `$JSC.CHECK.<peer>`, which only tnatsd hears. */
import { countOf, parseObject, textOf } from '../../../base/foreign-json.ts';
import type { InternalClient } from '../../../deliver/internal-client.ts';
import type { Timers } from '../../../platform/clock.ts';
import { isPeerId, type PeerId } from '../../../raft/words.ts';
import { decodeSources } from '../driver/copy-sources.ts';
import { CheckPace } from './check-pace.ts';

export interface CheckReport {
  readonly group: string;
  readonly peer: PeerId;
  /**
   * The index of the log entry. 0 means that this member has data that was never compared, and requests a check.
   */
  readonly index: number;
  /** The position among the checks of that entry, from 0. */
  readonly place: number;
  /** Empty if the member could not compute one. */
  readonly digest: string;
  /** See `Testimony`. */
  readonly copiedFrom: readonly PeerId[] | undefined;
}

const digestLengthMax = 200;

export class CheckExchange {
  readonly self: PeerId;
  readonly pace: CheckPace;
  /** For /metrics, since the start. */
  readonly counts = { checks: 0, differences: 0 };
  private readonly system: InternalClient;
  private readonly listeners = new Map<string, (report: CheckReport) => void>();

  constructor(self: PeerId, system: InternalClient, timers: Timers) {
    this.self = self;
    this.system = system;
    this.pace = new CheckPace(timers);
    system.subscribe(`$JSC.CHECK.${self}`, (_subject, _reply, _header, body) => {
      const report = decodeReport(body);
      if (report !== undefined) this.listeners.get(report.group)?.(report);
    });
  }

  /** Returns a function that stops listening. */
  listen(group: string, listener: (report: CheckReport) => void): () => void {
    const { listeners } = this;
    listeners.set(group, listener);
    return () => listeners.get(group) === listener && listeners.delete(group);
  }

  notify(members: readonly PeerId[], report: CheckReport): void {
    const body = Buffer.from(JSON.stringify(report));
    for (const peer of members) {
      if (peer !== this.self && /^\w+$/.test(peer)) this.system.publish(`$JSC.CHECK.${peer}`, body);
    }
  }

  stop(): void {
    this.pace.close();
  }
}

function decodeReport(body: Buffer): CheckReport | undefined {
  const { group, peer, index, place, digest, copiedFrom } =
    parseObject(body.toString('utf8')) ?? {};
  if (!isPeerId(peer) || textOf(digest).length > digestLengthMax) return undefined;
  return {
    group: textOf(group),
    peer,
    index: countOf(index),
    place: countOf(place),
    digest: textOf(digest),
    copiedFrom: decodeSources(copiedFrom),
  };
}
