/** The packet identifiers of a parked session, on their way to another server. What is read is foreign input. */

import { countOf, type Json, listOf, objectOf, textOf } from '../../base/foreign-json.ts';
import { utf8FromLatin1 } from '../../base/go-json.ts';
import { wireSubject } from '../../subject/tokens.ts';
import { decodeMessage, encodeMessage } from '../message/message-json.ts';
import { InFlightMessage, InFlightMessages } from './in-flight-messages.ts';

/** Well below `max_payload`. What is left out comes under another identifier, or not again if it was retained. */
const bytesMax = 256 * 1024;
const entryBytes = 128;

export function encodeInFlight({ byId, lastId }: InFlightMessages): Json {
  const messages: Json[] = [];
  let bytes = 0;
  for (const { packetId, consumer, sequence, qos, retain, sid, message } of byId.values()) {
    const size = entryBytes + sid.length + (message?.weight ?? 0);
    if (bytes + size > bytesMax) continue;
    bytes += size;
    const content = message && encodeMessage(message);
    messages.push({
      id: packetId,
      consumer,
      sequence,
      qos,
      retain,
      sid: utf8FromLatin1(sid),
      content,
    });
  }
  return { last: lastId, messages };
}

export function decodeInFlight(json: Json): InFlightMessages {
  const decoded = new InFlightMessages();
  decoded.lastId = countOf(json.last) & 0xffff;
  for (const entry of listOf(json.messages).map(objectOf)) {
    const packetId = countOf(entry.id) & 0xffff;
    const [consumer, sequence] = [textOf(entry.consumer), countOf(entry.sequence)];
    if (packetId === 0 || decoded.byId.has(packetId) || decoded.find(consumer, sequence)) continue;
    const inFlight = consumer === '' ? new InFlightMessage() : decoded.add(consumer, sequence);
    inFlight.state = 'absent';
    inFlight.packetId = packetId;
    inFlight.qos = entry.qos === 2 ? 2 : 1;
    inFlight.retain = entry.retain === true;
    inFlight.sid = wireSubject(textOf(entry.sid));
    inFlight.message = decodeMessage(objectOf(entry.content));
    decoded.byId.set(packetId, inFlight);
  }
  return decoded;
}
