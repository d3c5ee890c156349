/**
 * Hot: the messages that are on their way to one session, and their packet identifiers.
 *
 * A client tells QoS 2 messages apart by the identifier alone, so a message must have the same one after a restart
 * or on another server. For sessions that last, it is therefore computed from consumer and sequence. All others
 * count up from 1.
 */

import type { Message } from '../message/message.ts';
import type { Tap } from './taps.ts';

const idMax = 0xffff;
const computedFrom = 0x8000;

export class Flight {
  /** `received`: PUBREC has come. `absent`: it was sent on an earlier connection and is expected from its consumer. */
  state: 'waiting' | 'sent' | 'received' | 'absent' | 'done' = 'waiting';
  /** Empty for what no consumer delivers: QoS 0 and retained messages. */
  readonly consumer: string;
  readonly sequence: number;
  tap: Tap | undefined = undefined;
  /** Of its tap, while it is absent. */
  sid = '';
  ackSubject = '';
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

export class Flights {
  readonly byId = new Map<number, Flight>();
  private readonly byConsumer = new Map<string, Map<number, Flight>>();
  private lastId = 0;

  get isUnused(): boolean {
    return this.lastId === 0 && this.byId.size === 0;
  }

  find(consumer: string, sequence: number): Flight | undefined {
    return this.byConsumer.get(consumer)?.get(sequence);
  }

  of(consumer: string): Flight[] {
    return [...(this.byConsumer.get(consumer)?.values() ?? [])];
  }

  add(consumer: string, sequence: number): Flight {
    const flight = new Flight(consumer, sequence);
    const known = this.byConsumer.get(consumer);
    if (known === undefined) this.byConsumer.set(consumer, new Map([[sequence, flight]]));
    else known.set(sequence, flight);
    return flight;
  }

  remove(flight: Flight): void {
    flight.state = 'done';
    this.byId.delete(flight.packetId);
    this.byConsumer.get(flight.consumer)?.delete(flight.sequence);
  }

  /** It delivers to this session no more. */
  forget(consumer: string): void {
    this.byConsumer.delete(consumer);
  }

  /** Gives the flight an identifier unless it has one. False: it has to wait for one. `taken` are in use elsewhere. */
  identify(flight: Flight, lasts: boolean, taken: ReadonlyMap<number, unknown>): boolean {
    if (flight.packetId !== 0) return true;
    const isComputed = lasts && flight.qos === 2 && flight.consumer !== '';
    for (let tries = isComputed ? 1 : idMax; tries > 0; tries--) {
      const id = isComputed ? computedId(flight) : (this.lastId = (this.lastId % idMax) + 1);
      const holder = this.byId.get(id);
      if ((holder !== undefined && holder.state !== 'absent') || (taken.size > 0 && taken.has(id)))
        continue;
      // Its consumer has not brought it back in all this time.
      if (holder !== undefined) this.remove(holder);
      flight.packetId = id;
      this.byId.set(id, flight);
      return true;
    }
    return false;
  }

  /** The connection has ended: only what has an identifier stays. Returns about the bytes that this takes. */
  park(): number {
    let weight = 1024;
    for (const flights of this.byConsumer.values()) {
      for (const flight of flights.values()) if (flight.packetId === 0) this.remove(flight);
    }
    for (const flight of this.byId.values()) {
      const message = flight.consumer === '' ? flight.message : undefined;
      flight.sid = flight.tap?.part.sid ?? flight.sid;
      Object.assign(flight, { state: 'absent', isOpen: false, tap: undefined, message });
      weight += message?.weight ?? 256;
    }
    return weight;
  }
}

function computedId({ consumer, sequence }: Flight): number {
  let offset = 0;
  for (let i = 0; i < consumer.length; i++)
    offset = (offset * 31 + consumer.charCodeAt(i)) % computedFrom;
  return computedFrom + ((offset + sequence) % computedFrom);
}
