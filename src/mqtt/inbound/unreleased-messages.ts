/**
 * QoS 2 from a client. The message is stored in `$MQTT_qos2in` before PUBREC. That stream refuses a second message under the same
 * packet identifier. After a crash the client repeats its PUBREL, and so the steps of the release, until the message is removed:
 *
 * 1. The copy for sessions is stored. The kept message carries a unique `Nats-Msg-Id` for it, so this can be repeated. See also
 *    copy-marks.ts.
 * 2. The message is delivered, and its removal is sent at the same moment, so that a crash stops both or neither. Between servers
 *    that is not certain, so there it has a `Nats-Msg-Id` too, by which streams know a repetition.
 * 3. On a server that is alone, a connection would have the message before the disk has the removal. So only streams get it in
 *    step 2, which are committed with the removal. Connections get it now.
 */

import { releaseId } from '../../base/release-id.ts';
import { isAlone } from '../../options/baseline-options.ts';
import { retry } from '../../platform/retry.ts';
import { sleep } from '../../platform/waits.ts';
import type { Channel } from '../channel.ts';
import {
  isSendable,
  line,
  lineValue,
  pubLine,
  storedLines,
  storedMessage,
} from '../message/headers.ts';
import { Message } from '../message/message.ts';
import { InRounds } from '../stored/in-rounds.ts';
import type { JsClient } from '../stored/js-client.ts';
import { errorCodes, JsError } from '../stored/js-error.ts';
import { streams, unreleasedSubject } from '../stored/names.ts';
import { packetTypes, protocolError, Refusal, reasons } from '../wire/codes.ts';
import { mayPublish } from './admission.ts';
import { copyIdOf, idName, markSuffix } from './copy-marks.ts';
import { openMax, PendingAck } from './inbound-responses.ts';
import type { Publisher } from './publisher.ts';

/** Beyond this, messages are read from the stream again when they are released. */
const keptBytesMax = 4 * 1024 * 1024;
const storing = { triesMax: 8, pauseMs: 25 };
const removing = { triesMax: 12, pauseMs: 100 };
const ignore = (): void => {};

interface AccountView {
  readonly js: JsClient;
}

interface Unreleased {
  /** 0 while it is being stored. */
  sequence: number;
  /** Of the published copy. */
  readonly id: string;
  message: Message | undefined;
}

/** `published` is its subject before mappings. */
export function unreleasedLines(message: Message, published: string): string {
  const subject = message.subject.text();
  const mapped = subject === published ? '' : line('Nmqtt-Mapped', published);
  return pubLine(message, true) + line('Nmqtt-Subject', subject) + mapped + storedLines(message);
}

function withId(message: Message, id: string): Message {
  const value = releaseId(id, message.subject.text());
  if (value === undefined) return message;
  return Object.assign(new Message(), message, {
    lines: message.lines + line('Nats-Msg-Id', value),
  });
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
  /** The last release has its copy; and it has ended. They keep the deliveries in order. */
  private lastCopied: Promise<void> | undefined;
  private lastEnded: Promise<void> | undefined;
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

  /** Undefined if no release is under way. */
  whenReleased(): Promise<unknown> | undefined {
    return this.releasing.size === 0 ? undefined : Promise.all(this.releasing.values());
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
    if (unreleased?.message !== undefined)
      void this.release(unreleased.message, unreleased, response, false);
    else if (!this.releasing.has(packetId)) {
      // Later messages must not pass it.
      const loading = this.releaseStored(response);
      response.waitFor(loading);
      this.channel.waitFor(loading);
    }
    response.settle();
  }

  private async store(message: Message, lines: string, packetId: number): Promise<void> {
    const unreleased: Unreleased = {
      sequence: 0,
      id: `q2-${this.js.nuid.next()}`,
      message: undefined,
    };
    const all = lines + line(idName, unreleased.id);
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
    const domainLine = js.domainInIds === '' ? '' : line('Nmqtt-Domain', js.domainInIds);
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

  private isOfOtherDomain(lines: string): boolean {
    const domain = this.js.domainInIds;
    return (lineValue(lines, 'Nmqtt-Domain') ?? domain) !== domain;
  }

  private async releaseStored(response: PendingAck): Promise<void> {
    const { js } = this;
    const keptSubject = unreleasedSubject(this.clientId, response.packetId);
    const [loaded, mark] = await Promise.all([
      js.loadLast(streams.unreleased, keptSubject),
      js.loadLast(streams.unreleased, keptSubject + markSuffix),
    ]);
    if (loaded === undefined) {
      response.reason = reasons.unknownPacketId;
      return;
    }
    const subject = lineValue(loaded.lines, 'Nmqtt-Subject') ?? '';
    const message = storedMessage(subject, loaded.lines, loaded.payload);
    // nats-server holds a message before it asks for permission.
    const isAllowed = isSendable(subject) && mayPublish(this.channel.connection, message);
    if (!isAllowed) this.publisher.countDenied(message);
    const unreleased = { sequence: loaded.sequence, id: copyIdOf(loaded, js.domainInIds) };
    const isCopied = mark?.payload.toString('latin1') === unreleased.id;
    const released = this.release(isAllowed ? message : undefined, unreleased, response, isCopied);
    if (mark !== undefined)
      response.waitFor(released.then(() => js.remove(streams.unreleased, mark.sequence)));
  }

  /** Without a message, the kept one is only removed. */
  private release(
    message: Message | undefined,
    { sequence, id }: Omit<Unreleased, 'message'>,
    response: PendingAck,
    isCopied: boolean,
  ): Promise<void> {
    const { publisher } = this;
    const alone = isAlone(this.js.host.options);
    const copy = (): Promise<void> =>
      PendingAck.awaited((stored) => {
        if (message === undefined) return;
        publisher.retain(message, stored);
        if (!isCopied) publisher.store(message, stored, line('Nats-Msg-Id', id));
      });
    const deliver = (): Promise<void> =>
      PendingAck.awaited((stored) => {
        if (message === undefined) return;
        publisher.deliver(alone ? message : withId(message, id), alone ? 'others' : 'all');
        publisher.storeImported(message, stored, id);
      });
    // A message that passed a lost one would stay in front of it, because its repetition is a duplicate.
    const copied = alone ? copy() : this.rounds.run(copy);
    this.lastCopied = Promise.all([copied, this.lastCopied]).then(ignore);
    const removed = this.lastCopied.then(deliver).then(() => this.remove(sequence));
    const released = Promise.all([removed, this.lastEnded]).then(() => {
      if (alone && message !== undefined) publisher.deliver(message, 'clients');
    });
    const onFailure = (): void => {
      this.mayHaveMore = true;
    };
    this.lastEnded = released.then(() => void this.releasing.delete(response.packetId), onFailure);
    this.releasing.set(response.packetId, this.lastEnded);
    response.waitFor(released);
    return released;
  }

  /** It outlasts a change of leader, because the client's repetition would deliver the message again. */
  private remove(sequence: number): Promise<void> {
    const { js } = this;
    return retry(
      () => js.remove(streams.unreleased, sequence),
      (error, failures) =>
        error instanceof JsError &&
        error.isPassing &&
        error.code !== errorCodes.streamNotFound &&
        failures < removing.triesMax &&
        !js.host.shuttingDown &&
        sleep(js.host.timers, removing.pauseMs),
    );
  }
}
