/** How the members of all groups tell each other their digests and states: on `$JSC.CHECK.<peer>`, which only tnatsd hears. */
import { countOf, type Json, objectOf, parseObject, textOf } from '../../../base/foreign-json.ts';
import type { InternalClient } from '../../../deliver/internal-client.ts';
import type { Timers } from '../../../platform/clock.ts';
import { isPeerId, type PeerId } from '../../../raft/words.ts';
import { decodeSources } from '../driver/copy-sources.ts';
import { CheckPace } from './check-pace.ts';
import { type CopyReport, copyReport, mayLead } from './copy-report.ts';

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

/** A part of a poll (stream/copy-poll.ts). */
export interface PollMessage {
  readonly group: string;
  /** The sender wants a response. */
  readonly asks: boolean;
  readonly copy: CopyReport;
}

const digestLengthMax = 200;

export class CheckExchange {
  readonly self: PeerId;
  readonly pace: CheckPace;
  /** For /metrics, since the start. */
  readonly counts = { checks: 0, differences: 0 };
  private readonly system: InternalClient;
  private readonly listeners = new Map<string, (report: CheckReport) => void>();
  private readonly polls = new Map<string, (message: PollMessage) => void>();

  constructor(self: PeerId, system: InternalClient, timers: Timers) {
    this.self = self;
    this.system = system;
    this.pace = new CheckPace(timers);
    system.subscribe(`$JSC.CHECK.${self}`, (_subject, _reply, _header, body) => {
      const json = parseObject(body.toString('utf8')) ?? {};
      const poll = decodePoll(json);
      if (poll !== undefined) this.polls.get(poll.group)?.(poll);
      const report = decodeReport(json);
      if (report !== undefined) this.listeners.get(report.group)?.(report);
    });
  }

  /** Returns a function that stops listening. */
  listen(group: string, listener: (report: CheckReport) => void): () => void {
    return addListener(this.listeners, group, listener);
  }

  listenToPoll(group: string, listener: (message: PollMessage) => void): () => void {
    return addListener(this.polls, group, listener);
  }

  notify(members: readonly PeerId[], report: CheckReport | PollMessage): void {
    const body = Buffer.from(JSON.stringify('copy' in report ? encodePoll(report) : report));
    for (const peer of members) {
      if (peer !== this.self && /^\w+$/.test(peer)) this.system.publish(`$JSC.CHECK.${peer}`, body);
    }
  }

  stop(): void {
    this.pace.close();
  }
}

function addListener<T>(listeners: Map<string, T>, group: string, listener: T): () => void {
  listeners.set(group, listener);
  return () => listeners.get(group) === listener && listeners.delete(group);
}

/** A poll carries only these facts of a report. */
function encodePoll({ group, asks, copy }: PollMessage): Json {
  const { server: peer, lastSequence: last, messages: msgs } = copy;
  const isUnverified = copy.state === 'unverified';
  return { group, asks, copy: { peer, mayLead: mayLead(copy), isUnverified, last, msgs } };
}

function decodePoll(json: Json): PollMessage | undefined {
  const sent = objectOf(json.copy);
  if (!isPeerId(sent.peer)) return undefined;
  const unable = sent.isUnverified === true ? 'unverified' : 'lacking';
  const state = sent.mayLead === false ? unable : 'sound';
  const copy = copyReport(sent.peer, { state, lastSequence: sent.last, messages: sent.msgs });
  return { group: textOf(json.group), asks: json.asks === true, copy };
}

function decodeReport(json: Json): CheckReport | undefined {
  const { group, peer, index, place, digest, copiedFrom } = json;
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
