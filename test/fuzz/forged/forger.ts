/**
 * Stands in front of every subscription that a server makes for itself, so that none can be forgotten. Before a
 * _reader_ gets a real message it may get forged ones, as from a client that was quicker than the real sender.
 */
import { buildMsg } from '../../../src/deliver/build-msg.ts';
import { Deliverer } from '../../../src/deliver/deliver.ts';
import {
  type InboundSink,
  InternalClient,
  type InternalHandler,
} from '../../../src/deliver/internal-client.ts';
import { Sublist } from '../../../src/subject/sublist.ts';
import type { Subscription } from '../../../src/subject/subscription.ts';
import { seededBelow } from '../../conformance/chunking.ts';
import { Patches } from '../../sim/replication/patches.ts';
import { type Heard, oddValues, Reshaper } from './reshape.ts';

/** `$JSC.R.*`: without the names and numbers in it. The tours name everything in lower case. */
const readerOf = (subject: string): string =>
  subject
    .split('.')
    .map((token) => (/^(?:\$?[A-Z_]{1,20}|JSA|M2)$/.test(token) ? token : '*'))
    .join('.')
    .replace(/(\.\*)+/g, '.*');

/** Of one reader in one run: a forged message may cause others. */
const forgedMax = 400;
const burstMax = 6;

export class Forger {
  /** Readers that got real messages, of which others could be made. */
  readonly heard = new Set<string>();
  private readonly forged = new Map<string, number>();
  /** Subjects with white space that a server has published or subscribed on: they would be other protocol lines. */
  readonly injected: string[] = [];
  /** For an error that has to say what came last. */
  last = '';
  isOn = false;
  private readonly patches = new Patches();
  private readonly reshaper: Reshaper;
  private readonly below: (n: number) => number;
  private readonly oneIn: number;
  private readonly spares: (reader: string) => boolean;
  private readonly isTarget = new Map<string, boolean>();
  private readonly subs = new Map<Subscription, InternalClient>();
  private readonly samples = new Map<string, Buffer>();

  constructor(seed: number, oneIn: number, spares: (reader: string) => boolean) {
    this.below = seededBelow(seed);
    this.reshaper = new Reshaper(this.below);
    this.oneIn = oneIn;
    this.spares = spares;
    const { patches, subs } = this;
    patches.around(InternalClient, 'subscribe', (client, subscribe, subject, handler, ...rest) => {
      const sub = subscribe(subject, this.beforeHandler(handler), ...rest);
      subs.set(sub, client);
      return sub;
    });
    patches.around(InternalClient, 'subscribeSink', (client, subscribe, subject, sink, ...rest) => {
      const sub: Subscription = subscribe(
        subject,
        this.beforeSink(sink, () => sub),
        ...rest,
      );
      subs.set(sub, client);
      return sub;
    });
    const watch = (...words: string[]): void => {
      if (/[ \t\r\n]/.test(words.join(''))) this.injected.push(words.join(' ').slice(0, 200));
    };
    patches.around(Deliverer, 'deliverUncached', (_, deliver, _from, _account, msg) => {
      watch(msg.subject(), msg.destination(), msg.reply());
      return deliver();
    });
    patches.around(Sublist, 'insert', (_, insert, { subject, queue }) => {
      watch(subject, queue);
      return insert();
    });
  }

  close(): void {
    this.patches.undo();
  }

  /** For each subscription in this account that is open now: a subject of it, and something that was not meant for it. */
  *strangers(account: string): Generator<[subject: string, payload: Buffer]> {
    const { reshaper } = this;
    const payloads = [...this.samples.values(), ...oddValues.map((text) => Buffer.from(text))];
    const seen = new Set<string>();
    for (const [{ subject, closed }, client] of [...this.subs]) {
      if (closed || client.account.name !== account || seen.has(subject)) continue;
      if (this.spares(readerOf(subject)) || /SHUTDOWN|LDM|RELOAD/.test(subject)) continue;
      seen.add(subject);
      for (let i = 0; i < 4; i++) {
        const payload = reshaper.pick(payloads);
        yield [subject.replace(/[*>]/g, 'x'), i === 0 ? payload : reshaper.payload(payload)];
      }
    }
  }

  private beforeHandler(handler: InternalHandler): InternalHandler {
    return (subject, reply, header, payload, from, sub) => {
      for (const one of this.forge(sub, { subject, reply, header, payload })) {
        handler(one.subject, one.reply, one.header, one.payload, from, sub);
      }
      if (!sub.closed) handler(subject, reply, header, payload, from, sub);
    };
  }

  private beforeSink(sink: InboundSink, subOf: () => Subscription): InboundSink {
    return (from, msg) => {
      const real = {
        subject: msg.subject(),
        reply: msg.reply(),
        header: msg.header(),
        payload: msg.payload(),
      };
      for (const { subject, reply, header, payload } of this.forge(subOf(), real)) {
        sink(from, buildMsg(subject, reply, payload, header));
      }
      return sink(from, msg);
    };
  }

  private *forge(sub: Subscription, real: Heard): Generator<Heard> {
    const isWide = /^\$(?:JS\.API\.>|MQTT\.JSA)/.test(sub.subject);
    const reader = readerOf(isWide ? real.subject : sub.subject);
    if (real.payload[0] === 0x7b) this.samples.set(reader, Buffer.from(real.payload));
    if (!this.isOn || this.spares(reader)) return;
    this.heard.add(reader);
    if (!this.isTarget.has(reader)) this.isTarget.set(reader, this.below(this.oneIn) === 0);
    if (!this.isTarget.get(reader) || this.below(3) === 0) return;
    for (let left = 1 + this.below(burstMax); left > 0 && !sub.closed; left--) {
      const count = this.forged.get(reader) ?? 0;
      if (count >= forgedMax) return;
      this.forged.set(reader, count + 1);
      const one = this.reshaper.message(real);
      const shown = `${one.header ?? ''}${one.payload}`.replace(/(.)\1{50,}/g, '$1…');
      this.last = `${one.subject.slice(0, 200)} ${one.reply} ${JSON.stringify(shown.slice(0, 1500))}`;
      yield one;
    }
  }
}
