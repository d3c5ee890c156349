/**
 * Hot: the messages that are on their way to one session, and their packet identifiers.
 *
 * A client tells QoS 2 messages apart by the identifier alone, so a message must have the same one after a restart
 * or on another server. For sessions that last, it is therefore computed from consumer and sequence. All others
 * count up from 1.
 */

import type { Message } from '../message/message.ts';
import type { MqttSubscription } from './mqtt-subscriptions.ts';

const idMax = 0xffff;
const computedFrom = 0x8000;

export class InFlightMessage {
  /** `received`: PUBREC has come. `absent`: it was sent on an earlier connection and is expected from its consumer. */
  state: 'waiting' | 'sent' | 'received' | 'absent' | 'done' = 'waiting';
  /** Empty for what no consumer delivers: QoS 0, retained messages, and the copies for further filters. */
  readonly consumer: string;
  readonly sequence: number;
  subscription: MqttSubscription | undefined = undefined;
  /** Of its subscription, while it is absent. */
  sid = '';
  ackSubject = '';
  /** How often its consumer has delivered it. */
  deliveries = 0;
  /** Of a message that its member of a shared subscription has begun: where `$MQTT_sess` has it. */
  begunSequence = 0;
  packetId = 0;
  qos = 0;
  retain = false;
  isRepeat = false;
  /** It counts against the client's window. */
  isOpen = false;
  /** While it waits; a retained one until it is acknowledged. */
  message: Message | undefined = undefined;

  constructor(consumer = '', sequence = 0) {
    this.consumer = consumer;
    this.sequence = sequence;
  }
}

export class InFlightMessages {
  readonly byId = new Map<number, InFlightMessage>();
  private readonly byConsumer = new Map<string, Map<number, InFlightMessage>>();
  lastId = 0;

  get isUnused(): boolean {
    return this.lastId === 0 && this.byId.size === 0;
  }

  find(consumer: string, sequence: number): InFlightMessage | undefined {
    return this.byConsumer.get(consumer)?.get(sequence);
  }

  of(consumer: string): InFlightMessage[] {
    return [...(this.byConsumer.get(consumer)?.values() ?? [])];
  }

  /** Those with a consumer or an identifier. */
  all(): Set<InFlightMessage> {
    const ofConsumers = [...this.byConsumer.keys()].flatMap((consumer) => this.of(consumer));
    return new Set([...this.byId.values(), ...ofConsumers]);
  }

  add(consumer: string, sequence: number): InFlightMessage {
    const inFlight = new InFlightMessage(consumer, sequence);
    const known = this.byConsumer.get(consumer);
    if (known === undefined) this.byConsumer.set(consumer, new Map([[sequence, inFlight]]));
    else known.set(sequence, inFlight);
    return inFlight;
  }

  remove(inFlight: InFlightMessage): void {
    inFlight.state = 'done';
    if (this.byId.get(inFlight.packetId) === inFlight) this.byId.delete(inFlight.packetId);
    this.byConsumer.get(inFlight.consumer)?.delete(inFlight.sequence);
  }

  /** It delivers to this session no more. */
  forget(consumer: string): void {
    this.byConsumer.delete(consumer);
  }

  /** Gives the flight an identifier unless it has one. False: it has to wait for one. `taken` are in use elsewhere. */
  identify(
    inFlight: InFlightMessage,
    lasts: boolean,
    taken: ReadonlyMap<number, unknown>,
  ): boolean {
    if (inFlight.packetId !== 0) return true;
    const isComputed = lasts && inFlight.qos === 2 && inFlight.consumer !== '';
    for (let tries = isComputed ? 1 : idMax; tries > 0; tries--) {
      const id = isComputed ? computedId(inFlight) : (this.lastId = (this.lastId % idMax) + 1);
      const holder = this.byId.get(id);
      if ((holder !== undefined && holder.state !== 'absent') || (taken.size > 0 && taken.has(id)))
        continue;
      // Its consumer has not brought it back in all this time.
      if (holder !== undefined) this.remove(holder);
      inFlight.packetId = id;
      this.byId.set(id, inFlight);
      return true;
    }
    return false;
  }

  /** The connection has ended: only what has an identifier stays. Returns about the bytes that this takes. */
  park(): number {
    let weight = 1024;
    for (const inFlight of this.all())
      if (inFlight.packetId === 0 || inFlight.begunSequence > 0) this.remove(inFlight);
    for (const inFlight of this.byId.values()) {
      const message = inFlight.consumer === '' ? inFlight.message : undefined;
      inFlight.sid = inFlight.subscription?.part.sid ?? inFlight.sid;
      Object.assign(inFlight, { state: 'absent', isOpen: false, subscription: undefined, message });
      weight += message?.weight ?? 256;
    }
    return weight;
  }
}

function computedId({ consumer, sequence }: InFlightMessage): number {
  let offset = 0;
  for (let i = 0; i < consumer.length; i++)
    offset = (offset * 31 + consumer.charCodeAt(i)) % computedFrom;
  return computedFrom + ((offset + sequence) % computedFrom);
}
