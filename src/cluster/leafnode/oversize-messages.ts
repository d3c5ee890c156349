/**
 * Decides about messages from a leaf node connection that are larger than its `max_payload`.
 *
 * What a client has published is refused, as in nats-server. But a server makes messages too, and no client can keep those
 * within a limit: it adds headers to a stored message, answers a request with a long list, or stores an MQTT session. These
 * pass, each kind up to a size of its own.
 *
 * They are recognised by their form, which the other end can imitate. So a payload passes only on a subject of the server, on
 * one that looks like an inbox, or on one that a request from here has named for its response. Inboxes count without such a
 * request, because a response goes to every leaf node that listens, and the chunks of a backup may take another way back.
 * Anywhere else the allowance covers only headers.
 */
import { parseObject, textOf } from '../../base/foreign-json.ts';
import { findInternal } from '../../subject/find-internal.ts';
import { wireSubject } from '../../subject/tokens.ts';
import type { InboundMsg } from '../../wire/inbound-msg.ts';
import { storedSubjectOf } from '../reveal-subject.ts';

/** Header lines that a server adds do not count, up to this many bytes. */
export const addedHeaderBytesMax = 32 * 1024;
/** What a document of the server may have beside a message in base64. The subjects of a large stream take megabytes. */
export const documentBytesMax = 16 * 1024 * 1024;
/** Of one account. The oldest give way: a response that is small is not looked at, so it takes no subject away. */
export const expectedMax = { responses: 4096, backups: 64 } as const;

const deliverBytesMax = 4096;

const addedNames = [
  'Nats-(?:Stream|Stream-Source|Subject|Sequence|Time-Stamp|Last-Sequence|UpTo-Sequence|Num-Pending)',
  'Nats-(?:Msg-Size|Pin-Id|Marker-Reason|Counter-Sources|Scheduler|Schedule-Next)',
  'Nats-(?:Request-Info|Trace-Hop|Trace-Origin-Account)',
  'Nmqtt-[\\w-]+',
  'Dead-Letter-\\w+',
];
const addedLine = new RegExp(`^(?:${addedNames.join('|')}):`);
const emptyHeaderBytes = 'NATS/1.0\r\n\r\n'.length;

/** Sessions of MQTT, and the consumers that the server asks for on behalf of a session or a source. */
const recordSubject = /^\$MQTT\.sess\.|^\$JS\.(?:[^.]+\.)?API\.CONSUMER\.(?:DURABLE\.)?CREATE\./;
/** Inboxes of clients and of servers, and the subjects of events. */
const answerSubject = /^(?:_|\$JS|\$SYS\.|\$GR\.|\$MQTT\.JSA\.|[^.]*inbox)/i;
/** Events and sessions are the only messages of a server that a stream stores. */
const storedSubject = /^\$(?:JS\.EVENT|SYS|MQTT\.sess)\./;
/** Requests that a server answers with a document. An import or a domain gives those of JetStream another prefix. */
const requestSubject = /\.(?:STREAM\.|CONSUMER\.(?!MSG\.NEXT\.))|^\$SYS\.REQ\./;
/** How answers and events begin, and the compressed stream of a backup. */
const documentStart = /^(?:\{"type":"io\.nats\.|\{"server":\{|\xff\x06\0\0S2sTwO)/;

const underscore = 0x5f;

/** One for all leaf node connections of an account. */
export class OversizeMessages {
  /** Reply subjects that do not look like inboxes. */
  private readonly responses = new Set<string>();
  /** Where backups go. Their last chunk has no reply subject that would tell what it is. */
  private readonly backups = new Set<string>();

  /** Hot: `msg` has a reply subject, and goes to the other end. */
  noteRequest(msg: InboundMsg): void {
    const { buffer, replyStart, replyEnd } = msg;
    if (msg.toEnd > msg.toStart) return;
    const isInbox =
      buffer[replyStart] === underscore || findInternal(buffer, replyStart, replyEnd) !== undefined;
    // Behind an import the reply subject is the server's, and the deliver subject still the client's.
    if (isInbox && !mayAskForBackup(msg)) return;
    const subject = msg.subject();
    if (!requestSubject.test(subject)) return;
    if (!isInbox) remember(this.responses, msg.reply(), expectedMax.responses);
    if (!subject.includes('.STREAM.SNAPSHOT.')) return;
    const deliver = wireSubject(textOf(parseObject(msg.payload().toString())?.deliver_subject));
    if (deliver.length <= deliverBytesMax) remember(this.backups, deliver, expectedMax.backups);
  }

  /**
   * `msg` is larger than `limit`. While it is not whole, only its line is judged, so that no memory is taken for a message
   * that cannot pass.
   */
  admits(msg: InboundMsg, limit: number, isWhole: boolean): boolean {
    if (msg.size <= 2 * limit + documentBytesMax && this.isDocument(msg, isWhole)) return true;
    const excess = msg.size - limit;
    if (excess > Math.min(msg.headerSize, addedHeaderBytesMax)) return false;
    return !isWhole || excess <= addedBytes(msg.header()!.latin1Slice());
  }

  private isDocument(msg: InboundMsg, isWhole: boolean): boolean {
    const { responses, backups } = this;
    // The receiver of a delivery sees the subject under which it was stored, and a source stores it so.
    const stored = storedSubjectOf(msg);
    if (stored !== undefined && !storedSubject.test(stored)) return false;
    const subject = stored ?? msg.subject();
    if (recordSubject.test(subject)) return true;
    if (!answerSubject.test(subject) && !responses.has(subject) && !backups.has(subject))
      return false;
    if (!isWhole) return true;
    if (msg.reply().includes('$JS.SNAPSHOT.ACK.') && !responses.has(subject)) {
      remember(backups, subject, expectedMax.backups);
      return true;
    }
    responses.delete(subject);
    return backups.delete(subject) || documentStart.test(msg.payload().toString('latin1', 0, 32));
  }
}

function remember(subjects: Set<string>, subject: string, most: number): void {
  subjects.delete(subject);
  subjects.add(subject);
  if (subjects.size > most) subjects.delete(subjects.values().next().value!);
}

/** Spares other requests the text of their subject. */
function mayAskForBackup({ buffer, subjectStart, subjectEnd }: InboundMsg): boolean {
  for (let at = subjectStart; at < subjectEnd - 3; at++) {
    // `.SN`
    if (buffer[at] === 0x2e && buffer[at + 1] === 0x53 && buffer[at + 2] === 0x4e) return true;
  }
  return false;
}

/** How many bytes of a header block a server has added; the first and the last line count if there are any. */
function addedBytes(header: string): number {
  // The server gives a dead letter an id, and renames some headers of the original.
  const isLetter = header.includes('\r\nDead-Letter-Stream:');
  let bytes = 0;
  for (const line of header.split('\r\n')) {
    if (addedLine.test(line)) bytes += line.length + 2;
    else if (isLetter && line.startsWith('Nats-Msg-Id:')) bytes += line.length + 2;
    else if (isLetter && line.startsWith('Original-')) bytes += 'Original-'.length;
  }
  return bytes === 0 ? 0 : bytes + emptyHeaderBytes;
}
