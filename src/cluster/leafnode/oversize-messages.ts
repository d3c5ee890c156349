/**
 * Decides about messages from a leaf node connection that are larger than its `max_payload`.
 *
 * What a client has published is refused, as in nats-server. But a server makes messages too, and no client can keep those
 * within a limit: it adds headers to a stored message, answers a request with a long list, or stores an MQTT session. These
 * pass, each kind up to a size of its own.
 *
 * They are recognised by their form, because an answer may come back over another connection than the request took. The
 * other end can imitate that form. So on an ordinary subject the allowance covers only headers, never a payload.
 */
import type { InboundMsg } from '../../wire/inbound-msg.ts';

/** Header lines that a server adds do not count, up to this many bytes. */
export const addedHeaderBytesMax = 32 * 1024;
/** What a document of the server may have beside a message in base64. The subjects of a large stream take megabytes. */
export const documentBytesMax = 16 * 1024 * 1024;
/** Backups whose last chunk is still expected. */
const backupsMax = 64;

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
/** How answers and events begin, and the compressed stream of a backup. */
const documentStart = /^(?:\{"type":"io\.nats\.|\{"server":\{|\xff\x06\0\0S2sTwO)/;

export class OversizeMessages {
  /** Where backups go. Their last chunk has no reply subject that would tell what it is. */
  private readonly backups = new Set<string>();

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
    const subject = msg.subject();
    if (recordSubject.test(subject)) return true;
    if (!answerSubject.test(subject)) return false;
    if (!isWhole) return true;
    if (msg.reply().startsWith('$JS.SNAPSHOT.ACK.')) {
      this.noteBackup(subject);
      return true;
    }
    return (
      this.backups.delete(subject) || documentStart.test(msg.payload().toString('latin1', 0, 32))
    );
  }

  private noteBackup(subject: string): void {
    const { backups } = this;
    backups.delete(subject);
    backups.add(subject);
    if (backups.size > backupsMax) backups.delete(backups.values().next().value!);
  }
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
