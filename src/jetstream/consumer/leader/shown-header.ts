/** Header blocks that a delivery shows instead of the stored one. */
import type { Shown } from '../../../deliver/stored-delivery.ts';
import { wholePayloadSize } from '../../../store/file/stub.ts';
import type { StoredMsg } from '../../../store/stored-msg.ts';

const firstLine = 'NATS/1.0\r\n';

/** The message without its payload, whose size stands in `Nats-Msg-Size`. */
export function headersOnly(msg: StoredMsg): Shown {
  const header = withLine(msg.header(), `Nats-Msg-Size: ${wholePayloadSize(msg)}`);
  return { header, withoutPayload: true };
}

export function withPinId(header: Buffer | undefined, id: string): Buffer {
  return withLine(header, `Nats-Pin-Id: ${id}`);
}

export function withLine(header: Buffer | undefined, line: string): Buffer {
  const kept = header === undefined ? firstLine : header.latin1Slice(0, header.length - 2);
  return Buffer.from(`${kept}${line}\r\n\r\n`, 'latin1');
}

/** Bytes of subject, header and payload as they are delivered. */
export function shownSize(msg: StoredMsg, shown: Shown | undefined): number {
  const subject = msg.subjectEnd - msg.subjectStart;
  if (shown === undefined) return subject + msg.headerSize + msg.payloadSize;
  const header = shown.header?.length ?? msg.headerSize;
  return subject + header + (shown.withoutPayload === true ? 0 : msg.payloadSize);
}
