/** A message within JSON. What is read is foreign input. */

import { bytesOf, type Json, textOf } from '../../base/foreign-json.ts';
import { utf8FromLatin1 } from '../../base/go-json.ts';
import { wireSubject } from '../../subject/tokens.ts';
import { prefixes } from '../stored/names.ts';
import { isSendable, pubLine, storedLines, storedMessage } from './headers.ts';
import type { Message } from './message.ts';

export function encodeMessage(message: Message): Json {
  const subject = utf8FromLatin1(message.subject.text());
  const lines = utf8FromLatin1(pubLine(message, true) + storedLines(message));
  return { subject, lines, data: message.payload.bytes().toString('base64') };
}

export function decodeMessage(json: Json): Message | undefined {
  const subject = wireSubject(textOf(json.subject));
  if (!isSendable(subject) || subject.startsWith(prefixes.all)) return undefined;
  return storedMessage(subject, wireSubject(textOf(json.lines)), bytesOf(json.data));
}
