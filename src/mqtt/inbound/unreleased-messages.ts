/**
 * QoS 2 from a client. The message is stored in `$MQTT_qos2in` before PUBREC, and published at PUBREL. That stream
 * refuses a second message under the same packet identifier, and the `Nats-Msg-Id` of the published copy follows from the
 * kept one alone. So whatever the client repeats, also after a crash, sessions get the message once.
 *
 * The streams of another JetStream behind a leaf node connection store the published copy too, so its id must not be one of
 * theirs. With a domain (stored/other-domains.ts) both copies name it. Without one, the kept copy carries a unique id.
 */

import { isAlone } from '../../options/baseline-options.ts';
import { sleep } from '../../platform/waits.ts';
import { wireSubject } from '../../subject/tokens.ts';
import type { Channel } from '../channel.ts';
import {
  isSendable,
  line,
  lineValue,
  pubLine,
  storedLines,
  storedMessage,
} from '../message/headers.ts';
import type { Message } from '../message/message.ts';
import { percentEncoded } from '../message/property-lines.ts';
import { InRounds } from '../stored/in-rounds.ts';
import type { JsClient } from '../stored/js-client.ts';
import { JsError } from '../stored/js-error.ts';
import { streams, unreleasedSubject } from '../stored/names.ts';
import { packetTypes, protocolError, Refusal, reasons } from '../wire/codes.ts';
import { mayPublish } from './admission.ts';
import { openMax, PendingAck } from './inbound-responses.ts';
import type { Publisher } from './publisher.ts';

/** Beyond this, messages are read from the stream again when they are released. */
const keptBytesMax = 4 * 1024 * 1024;
const storing = { triesMax: 8, pauseMs: 25 };
/** Like every name that begins with `Nmqtt-R`, it is left out of the published copy, also by older versions. */
const idName = 'Nmqtt-ReleaseId';

interface AccountView {
  readonly js: JsClient;
}

interface Unreleased {
  /** 0 while it is being stored. */
  sequence: number;
  /** Undefined: the id of the published copy follows from the sequence. */
  readonly id: string | undefined;
  message: Message | undefined;
}

/** `published` is its subject before mappings. */
export function unreleasedLines(message: Message, published: string): string {
  const subject = message.subject.text();
  const mapped = subject === published ? '' : line('Nmqtt-Mapped', published);
  return pubLine(message, true) + line('Nmqtt-Subject', subject) + mapped + storedLines(message);
}

export class UnreleasedMessages {
  /** The stream may have messages of this client that `open` does not name. */
  mayHaveMore = false;
  /** Set if the session began without a stored record. */
  whenRecorded: (() => Promise<void>) | undefined;
  private recording: Promise<void> | undefined;
  private readonly channel: Channel;
  private readonly js: JsClient;
  private readonly clientId: string;
  private readonly publisher: Publisher;
  /** By packet identifier, as is `releasing`. */
  private readonly open = new Map<number, Unreleased>();
  private readonly releasing = new Map<number, Promise<unknown>>();
  private readonly rounds = new InRounds();
  private keptBytes = 0;

  constructor(channel: Channel, { js }: AccountView, clientId: string, publisher: Publisher) {
    this.channel = channel;
    this.js = js;
    this.clientId = clientId;
    this.publisher = publisher;
  }

  get isEmpty(): boolean {
    return this.open.size === 0 && !this.mayHaveMore;
  }

  keep(message: Message, lines: string, packetId: number): void {
    const isNew = !this.open.has(packetId);
    if (isNew && this.channel.v5 && this.open.size >= openMax) {
      throw new Refusal(
        reasons.receiveMaximumExceeded,
        `more than ${openMax} QoS 2 messages are waiting for PUBREL`,
      );
    }
    const response = this.publisher.responses.add(packetTypes.pubrec, packetId, message.weight);
    if (isNew) response.waitFor(this.store(message.copy(), lines, packetId));
    response.settle();
  }

  processPubRel(packetId: number): void {
    const unreleased = this.open.get(packetId);
    if (unreleased?.sequence === 0)
      throw protocolError(`QoS2 PUBREL (pi=${packetId}) received before its PUBREC was sent`);
    this.open.delete(packetId);
    this.keptBytes -= unreleased?.message?.weight ?? 0;
    const response = this.publisher.responses.add(
      packetTypes.pubcomp,
      packetId,
      unreleased?.message?.weight ?? 0,
    );
    if (unreleased?.message !== undefined) this.release(unreleased.message, unreleased, response);
    else if (!this.releasing.has(packetId)) {
      // Later messages must not pass it.
      const loading = this.releaseStored(response);
      response.waitFor(loading);
      this.channel.waitFor(loading);
    }
    response.settle();
  }

  private async store(message: Message, lines: string, packetId: number): Promise<void> {
    const unreleased: Unreleased = { sequence: 0, id: this.newId(), message: undefined };
    const all = unreleased.id === undefined ? lines : lines + line(idName, unreleased.id);
    this.open.set(packetId, unreleased);
    try {
      if (this.whenRecorded !== undefined) await (this.recording ??= this.whenRecorded());
      // The identifier was used again before its PUBCOMP.
      if (this.releasing.has(packetId)) await this.releasing.get(packetId);
      unreleased.sequence = await this.storeOnce(
        unreleasedSubject(this.clientId, packetId),
        all,
        message,
      );
    } finally {
      if (unreleased.sequence === 0) {
        this.open.delete(packetId);
        this.mayHaveMore = true;
      }
    }
    if (unreleased.sequence === 0 || this.keptBytes + message.weight > keptBytesMax) return;
    unreleased.message = message;
    this.keptBytes += message.weight;
  }

  /** Resolves with its sequence; 0: the stream has the one that the client sent first. */
  private async storeOnce(subject: string, lines: string, { payload }: Message): Promise<number> {
    const { js } = this;
    const domainLine = this.domain === '' ? '' : line('Nmqtt-Domain', this.domain);
    for (let tries = 1; ; tries++) {
      try {
        return await js.put(subject, lines + domainLine, payload);
      } catch (error) {
        const isTaken = error instanceof JsError && error.message.includes('messages per subject');
        if (!isTaken) throw error;
      }
      const there = await js.loadLast(streams.unreleased, subject);
      if (there !== undefined && !this.isOfOtherDomain(there.lines)) return 0;
      if (tries === storing.triesMax)
        throw new JsError('another domain is using the packet identifier');
      // Without one here, the stream of another domain has refused before ours could answer.
      if (there === undefined) await sleep(js.host.timers, storing.pauseMs * tries);
      else await js.remove(streams.unreleased, there.sequence);
    }
  }

  private newId(): string | undefined {
    const { js, domain } = this;
    if (domain !== '' || isAlone(js.host.options)) return undefined;
    return `q2-${js.nuid.next()}`;
  }

  private idOf(sequence: number): string {
    return this.domain === '' ? `q2-${sequence}` : `q2-${this.domain}-${sequence}`;
  }

  private get domain(): string {
    return percentEncoded(wireSubject(this.js.streamDomain ?? ''));
  }

  private isOfOtherDomain(lines: string): boolean {
    return (lineValue(lines, 'Nmqtt-Domain') ?? this.domain) !== this.domain;
  }

  private async releaseStored(response: PendingAck): Promise<void> {
    const loaded = await this.js.loadLast(
      streams.unreleased,
      unreleasedSubject(this.clientId, response.packetId),
    );
    if (loaded === undefined) {
      response.reason = reasons.unknownPacketId;
      return;
    }
    const subject = lineValue(loaded.lines, 'Nmqtt-Subject') ?? '';
    const message = storedMessage(subject, loaded.lines, loaded.payload);
    // nats-server holds a message before it asks for permission.
    const isAllowed = isSendable(subject) && mayPublish(this.channel.connection, message);
    const unreleased = { sequence: loaded.sequence, id: lineValue(loaded.lines, idName) };
    this.release(isAllowed ? message : undefined, unreleased, response);
  }

  private release(
    message: Message | undefined,
    { sequence, id = this.idOf(sequence) }: Omit<Unreleased, 'message'>,
    response: PendingAck,
  ): void {
    const publish = (): Promise<void> =>
      PendingAck.awaited((stored) => {
        if (message !== undefined) this.publisher.publish(message, stored, line('Nats-Msg-Id', id));
      });
    // A message that passed a lost one would stay in front of it, because its repetition is a duplicate.
    const published = isAlone(this.js.host.options) ? publish() : this.rounds.run(publish);
    const released = published.then(() => this.js.remove(streams.unreleased, sequence));
    const onFailure = (): void => {
      this.mayHaveMore = true;
    };
    this.releasing.set(
      response.packetId,
      released.then(() => this.releasing.delete(response.packetId), onFailure),
    );
    response.waitFor(released);
  }
}
