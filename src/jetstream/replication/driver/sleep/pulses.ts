/**
 * Servers that share Raft groups send each other a _pulse_ once a second, with notes about groups that fall asleep or wake up.
 *
 * A _contact_ lasts while both hear each other, and no pulse is lost. So the notes of a contact arrive completely and in order,
 * and all that they have said is void when it ends. Each side has a random epoch, which the other one repeats. A server that starts,
 * misses a pulse or hears none for a while takes a new epoch, and that ends the contact on both sides.
 *
 * To wake all groups and put them to sleep again takes longer the more there are, and can stall a server for long enough to end its
 * other contacts. So with many groups a contact is first only _silent_, which wakes those that have work, and can go on afterwards.
 * While it is not silent, groups that are awake wait just as much longer for a late message (raft/patience.ts).
 *
 * Pulses also measure the round trip between two servers (meta/balance/slow-server.ts). Each has its sender's time as `sentMs`, and
 * returns the last one that it got as `backMs`, plus the time for which it has kept that. Older versions send none of the three times.
 *
 *     JSON { from, epoch, echo, number, sentMs, backMs, offerMs, notes: [[kind, group, term, index, digest], …] }
 */
import { countOf, type Json, listOf, parseObject, textOf } from '../../../../base/foreign-json.ts';
import type { InternalClient } from '../../../../deliver/internal-client.ts';
import type { Clock, Random, Scheduler, Timer, Timers } from '../../../../platform/clock.ts';
import type { StandIn } from '../../../../raft/leadership.ts';
import type { Patience } from '../../../../raft/patience.ts';
import { raftTimes } from '../../../../raft/rules.ts';
import type { PeerId } from '../../../../raft/words.ts';
import { scopes } from '../../../../subject/subscription.ts';

const subject = '$JSC.TNATSD.PULSE';
/** Silence is counted in own pulses, so that a server which stood still does not blame the others. */
const silentPulsesMax = 4;
const notesPerPulse = 500;
const timingValidMs = 5000;

/**
 * A contact lasts for one more missing pulse with each so many groups, up to a limit. Garbage collections take longer with more groups
 * too, so it falls silent only after a share of these. Tests change them.
 */
export const silenceLimits = { groupsPerPulse: 4000, pulsesMax: 30, pauseShare: 1 / 4 };

/** member-sleep.ts says what they mean. */
export type NoteKind = 'offers' | 'accepts' | 'refuses' | 'withdraws' | 'asks';
export type Note = readonly [
  NoteKind,
  group: string,
  term?: number,
  index?: number,
  digest?: string,
];

export interface Contact extends StandIn {
  /** The peer has not been heard for an election timeout. */
  readonly isSilent: boolean;
  /** The note leaves at the end of the turn, or with the next pulse. */
  send(note: Note, when?: 'now' | 'later'): void;
}

export interface PeerTiming {
  readonly peer: PeerId;
  readonly roundTripMs: number;
  /** The peer's `Pulses.offerMs`. */
  readonly offerMs: number | undefined;
  /** When its pulse arrived. */
  readonly atMs: number;
}

export interface PulseListener {
  onNote(contact: Contact, note: Required<Note>): void;
  /** The contact with the peer has begun, fallen silent or ended, or the peer no longer sends pulses. */
  onPeerChange(peer: PeerId): void;
}

export interface PulseParts {
  readonly self: PeerId;
  readonly system: InternalClient;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly scheduler: Scheduler;
  readonly random: Random;
  /** Whether a peer is a member of the meta group that is known to have the feature. */
  readonly sendsPulses: (peer: PeerId) => boolean;
  readonly groups: { readonly size: number };
}

const extraPulsesOf = ({ groups }: PulseParts): number =>
  Math.min(silenceLimits.pulsesMax, Math.floor(groups.size / silenceLimits.groupsPerPulse));

export class Pulses implements Patience {
  readonly sendsPulses: PulseParts['sendsPulses'];
  /** The delay with which this server offers to take over the leaders of a slow one. Undefined: it makes no offer. */
  offerMs: number | undefined;
  private readonly parts: PulseParts;
  private readonly listener: PulseListener;
  private readonly lines = new Map<PeerId, PulseLine>();
  private timer: Timer | undefined;
  private isClosed = false;

  constructor(parts: PulseParts, listener: PulseListener) {
    this.parts = parts;
    this.sendsPulses = parts.sendsPulses;
    this.listener = listener;
    parts.system.subscribe(
      `${subject}.${parts.self}`,
      (_subject, _reply, _header, payload) => {
        const pulse = parseObject(payload.toString()) ?? {};
        this.lineTo(textOf(pulse.from))?.process(pulse);
      },
      '',
      scopes.others,
    );
  }

  /** The first call for a peer begins to seek contact with it. */
  contactWith(peer: PeerId): Contact | undefined {
    return this.lineTo(peer)?.contact;
  }

  /** Hot. A Raft message has come from this peer. Its pulses may wait behind thousands of them. */
  onHeard(peer: PeerId): void {
    if (extraPulsesOf(this.parts) > 0) this.lines.get(peer)?.onHeard();
  }

  extraMsFor(peer: PeerId, lastContactMs: number): number {
    const line = this.lines.get(peer);
    const isRunning = line?.contact?.isSilent === false && line.contactBeganMs <= lastContactMs;
    return isRunning ? this.allowanceMs : 0;
  }

  /** How much longer everything may take because this server has many groups. */
  get allowanceMs(): number {
    return extraPulsesOf(this.parts) * raftTimes.heartbeat;
  }

  /** For the peers that were heard lately. */
  timings(): PeerTiming[] {
    const sinceMs = this.parts.clock.monotonicMs() - timingValidMs;
    return [...this.lines.values()].flatMap(({ timing }) =>
      timing !== undefined && timing.atMs >= sinceMs ? [timing] : [],
    );
  }

  private lineTo(peer: PeerId): PulseLine | undefined {
    const { lines, parts } = this;
    if (this.isClosed || peer === parts.self) return undefined;
    if (!lines.has(peer) && parts.sendsPulses(peer)) {
      lines.set(peer, new PulseLine(parts, this.listener, peer, this));
      this.timer ??= parts.timers.every(raftTimes.heartbeat, () => this.tick());
    }
    return lines.get(peer);
  }

  private tick(): void {
    for (const [peer, line] of this.lines) {
      if (this.sendsPulses(peer)) line.tick();
      else {
        this.lines.delete(peer);
        if (!line.endContact()) this.listener.onPeerChange(peer);
      }
    }
  }

  close(): void {
    this.isClosed = true;
    this.timer?.clear();
  }
}

/** The pulses to and from one peer. */
class PulseLine {
  contact: (Contact & { lastContactMs: number; isOpen: boolean; isSilent: boolean }) | undefined;
  contactBeganMs = 0;
  timing: PeerTiming | undefined;
  /** How far the peer's clock was ahead of this one, by its last pulse. */
  private aheadMs: number | undefined;
  private readonly own: Pick<Pulses, 'offerMs'>;
  private readonly parts: PulseParts;
  private readonly listener: PulseListener;
  private readonly peer: PeerId;
  private epoch = '';
  private sent = 0;
  private heard = { epoch: '', number: 0 };
  /** The ticks since the peer's last pulse, and since its last message of any kind. */
  private ticksWithoutPulse = 0;
  private silentTicks = 0;
  private notes: Note[] = [];
  private isSendDue = false;

  constructor(parts: PulseParts, listener: PulseListener, peer: PeerId, own: PulseLine['own']) {
    this.own = own;
    this.parts = parts;
    this.listener = listener;
    this.peer = peer;
    this.beginEpoch();
  }

  private beginEpoch(): void {
    this.epoch = this.parts.random.bytes(9).toString('base64url');
    this.heard = { epoch: '', number: 0 };
    this.endContact();
    this.sendSoon();
  }

  /** Returns whether there was one. */
  endContact(): boolean {
    if (this.contact === undefined) return false;
    this.contact.isOpen = false;
    this.contact = undefined;
    this.notes = [];
    this.listener.onPeerChange(this.peer);
    return true;
  }

  tick(): void {
    const { contact } = this;
    this.sendSoon();
    if (contact === undefined) return;
    const extra = extraPulsesOf(this.parts);
    const silentFrom = silentPulsesMax + Math.floor(extra * silenceLimits.pauseShare);
    if (++this.ticksWithoutPulse >= silentPulsesMax + extra) this.beginEpoch();
    else if (++this.silentTicks >= silentFrom && !contact.isSilent) {
      contact.isSilent = true;
      this.listener.onPeerChange(this.peer);
    }
  }

  onHeard(): void {
    this.silentTicks = 0;
    if (this.contact !== undefined) this.contact.isSilent = false;
  }

  private noteTimes(pulse: Json): void {
    const [sentMs, backMs, offerMs] = [pulse.sentMs, pulse.backMs, pulse.offerMs].map((ms) =>
      Number.isFinite(ms) ? (ms as number) : undefined,
    );
    const atMs = this.parts.clock.monotonicMs();
    this.aheadMs = sentMs === undefined ? undefined : sentMs - atMs;
    if (backMs !== undefined)
      this.timing = { peer: this.peer, roundTripMs: Math.max(0, atMs - backMs), offerMs, atMs };
  }

  process(pulse: Json): void {
    this.noteTimes(pulse);
    const heard = { epoch: textOf(pulse.epoch).slice(0, 32), number: countOf(pulse.number) };
    if (heard.epoch !== this.heard.epoch) {
      this.endContact();
      this.sendSoon();
    } else if (heard.number !== this.heard.number + 1) this.beginEpoch();
    this.heard = heard;
    if (pulse.echo !== this.epoch) return;
    const contact = this.contact ?? this.beginContact();
    contact.lastContactMs = this.parts.clock.monotonicMs();
    this.ticksWithoutPulse = 0;
    this.onHeard();
    for (const note of listOf(pulse.notes)) {
      const [kind, group, term, index, digest] = listOf(note);
      this.listener.onNote(contact, [
        kind as NoteKind,
        textOf(group),
        countOf(term),
        countOf(index),
        textOf(digest),
      ]);
    }
  }

  private beginContact(): NonNullable<PulseLine['contact']> {
    this.contactBeganMs = this.parts.clock.monotonicMs();
    const contact = {
      peer: this.peer,
      lastContactMs: this.contactBeganMs,
      isOpen: true,
      isSilent: false,
      send: (note: Note, when = 'now'): void => {
        if (!contact.isOpen) return;
        if (this.notes.push(note) >= notesPerPulse || when === 'now') this.sendSoon();
      },
    };
    this.contact = contact;
    this.listener.onPeerChange(this.peer);
    return contact;
  }

  private sendSoon(): void {
    if (this.isSendDue) return;
    this.isSendDue = true;
    this.parts.scheduler.endOfTurn(() => {
      this.isSendDue = false;
      do this.sendPulse();
      while (this.notes.length > 0);
    });
  }

  private sendPulse(): void {
    const { self: from, system } = this.parts;
    const notes = this.notes.splice(0, notesPerPulse);
    const { aheadMs, own } = this;
    const nowMs = this.parts.clock.monotonicMs();
    const pulse = {
      from,
      epoch: this.epoch,
      echo: this.heard.epoch,
      number: ++this.sent,
      sentMs: Math.round(nowMs),
      backMs: aheadMs === undefined ? undefined : Math.round(nowMs + aheadMs),
      offerMs: own.offerMs === undefined ? undefined : Math.round(own.offerMs),
      notes,
    };
    system.publish(`${subject}.${this.peer}`, Buffer.from(JSON.stringify(pulse)));
  }
}
