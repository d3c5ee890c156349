/**
 * The alerts that Node cannot send. Behind Node, OpenSSL finishes a handshake whatever it thinks of the
 * client's certificate; the verdict is ours, and all that Node offers is to hang up. The client then
 * reports a broken connection, where nats-server tells it "unknown certificate authority".
 *
 * So we write that one record ourselves, in TLS 1.3: encrypted as the next of the connection, with the
 * secret that Node tells for key logs. What OpenSSL sent under it before are session tickets, which leave
 * when the handshake is over: two, or one after a resumed session, or none. Should the count ever be wrong, the
 * client sees a bad record and gives up all the same. TLS 1.2 has no such moment: there we hang up.
 */

import { createCipheriv, createHmac } from 'node:crypto';
import type * as net from 'node:net';
import type { TLSSocket } from 'node:tls';
import { setImmediate } from '../../platform/node/real-time.ts';

/** RFC 8446, 6: descriptions. */
export const certificateAlerts = { bad: 42, expired: 45, unknownAuthority: 48 } as const;
export type CertificateAlert = (typeof certificateAlerts)[keyof typeof certificateAlerts];

const suites: Record<string, { cipher: string; keyBytes: number; hash: string }> = {
  TLS_AES_128_GCM_SHA256: { cipher: 'aes-128-gcm', keyBytes: 16, hash: 'sha256' },
  TLS_AES_256_GCM_SHA384: { cipher: 'aes-256-gcm', keyBytes: 32, hash: 'sha384' },
  TLS_CHACHA20_POLY1305_SHA256: { cipher: 'chacha20-poly1305', keyBytes: 32, hash: 'sha256' },
};

interface Sender {
  readonly raw: net.Socket;
  secret: Buffer | undefined;
  /** The number of bytes written when the client's last flight had arrived. */
  bytesAtEnd: number | undefined;
}

const senders = new WeakMap<TLSSocket, Sender>();

/** Call it before the handshake, with the socket beneath. */
export function prepareAlert(secured: TLSSocket, raw: net.Socket): void {
  const sender: Sender = { raw, secret: undefined, bytesAtEnd: undefined };
  senders.set(secured, sender);
  secured.on('keylog', (line: Buffer) => {
    const [label, , secret = ''] = line.toString('latin1').trim().split(' ');
    if (label === 'SERVER_TRAFFIC_SECRET_0') sender.secret = Buffer.from(secret, 'hex');
  });
  secured.once('secure', () => {
    sender.bytesAtEnd = bytesWritten(raw);
  });
}

/** Called when the peer is accepted, so that no alert is needed. */
export function forgetAlert(secured: TLSSocket): void {
  senders.delete(secured);
  secured.removeAllListeners('keylog');
}

/**
 * Tells the peer of a finished handshake why it must go, and destroys the socket. Nothing may have been
 * written to it.
 */
export async function turnAway(secured: TLSSocket, alert: CertificateAlert): Promise<void> {
  secured.on('error', () => {});
  // The tickets are on their way at the end of this turn.
  await new Promise((resolve) => setImmediate(resolve));
  const sender = senders.get(secured);
  const record = sender && !secured.destroyed ? encodeAlert(secured, sender, alert) : undefined;
  if (record !== undefined) await new Promise((resolve) => sender?.raw.write(record, resolve));
  forgetAlert(secured);
  secured.destroy();
}

/** Undefined: this connection has no such record. */
function encodeAlert(
  secured: TLSSocket,
  { raw, secret, bytesAtEnd }: Sender,
  alert: CertificateAlert,
): Buffer | undefined {
  const suite = suites[secured.getCipher().standardName];
  const written = bytesWritten(raw);
  if (!suite || !secret || written === undefined || bytesAtEnd === undefined) return undefined;
  const tickets = written === bytesAtEnd ? 0 : secured.isSessionReused() ? 1 : 2;
  const key = expandLabel(suite.hash, secret, 'key', suite.keyBytes);
  const nonce = expandLabel(suite.hash, secret, 'iv', 12);
  nonce[11] = (nonce[11] ?? 0) ^ tickets;
  const authTagLength = 16;
  // The types know one cipher of this kind at a time.
  const cipher = createCipheriv(suite.cipher as 'aes-128-gcm', key, nonce, { authTagLength });
  // Fatal, its description, and 21: the type that the record hides.
  const content = Buffer.from([2, alert, 21]);
  const head = Buffer.from([23, 3, 3, 0, content.length + authTagLength]);
  cipher.setAAD(head);
  return Buffer.concat([head, cipher.update(content), cipher.final(), cipher.getAuthTag()]);
}

/** RFC 8446, 7.1, for results no longer than the hash. */
function expandLabel(hash: string, secret: Buffer, label: string, bytes: number): Buffer {
  const name = `tls13 ${label}`;
  const info = Buffer.from(`\0${String.fromCharCode(bytes, name.length)}${name}\0\x01`, 'latin1');
  return createHmac(hash, secret).update(info).digest().subarray(0, bytes);
}

/** The total number of bytes written, including those that TLS wrote beneath the socket. */
function bytesWritten(raw: net.Socket): number | undefined {
  return (raw as unknown as { _handle?: { bytesWritten?: number } | null })._handle?.bytesWritten;
}
