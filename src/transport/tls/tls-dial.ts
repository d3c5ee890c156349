/**
 * The dialling side of TLS: a handshake, and the verdict on who answered. OpenSSL's own verdict is asked first; Node's check
 * of the host name is not used, as it takes a common name for one.
 */

import type * as net from 'node:net';
import { isIP } from 'node:net';
import * as tls from 'node:tls';
import { nodeTimers } from '../../platform/node/node-timers.ts';
import { readCertificate } from '../trust/certificate.ts';
import { hostNameProblem } from '../trust/host-name.ts';
import type { Trust } from '../trust/trust.ts';
import { HandshakeError, handshakeError, untrusted } from './handshake-error.ts';
import { sentCertificates } from './peer-chain.ts';

export interface TlsClientSettings {
  readonly secureContext: tls.SecureContext;
  /** Undefined: whoever answers is taken for the right one. */
  readonly trust: Trust | undefined;
  /** For HTTP agents: further checks of a trusted server, before a request is sent. Rejects with the reason. */
  readonly checkServer?: (secured: tls.TLSSocket) => Promise<void>;
}

export interface TlsDialOptions extends TlsClientSettings {
  /** Connected or connecting. */
  readonly socket: net.Socket;
  /** The host that was dialled, by name or address. */
  readonly serverName: string;
}

/**
 * Resolves with the secured socket when the other side is the one that was dialled; it may be gone again. Rejects with a
 * HandshakeError, the socket destroyed.
 */
export function connectSecure(options: TlsDialOptions, timeoutMs: number): Promise<tls.TLSSocket> {
  const { socket, serverName, secureContext, trust } = options;
  const named = isIP(serverName) === 0 ? { servername: serverName } : {};
  const secured = tls.connect({
    ...named,
    host: serverName,
    socket,
    secureContext,
    // Ours comes below.
    rejectUnauthorized: false,
    checkServerIdentity: () => undefined,
  });
  return new Promise((resolve, reject) => {
    const fail = (error: Error): void => {
      timer.clear();
      secured.on('error', () => {});
      secured.destroy();
      reject(handshakeError(error));
    };
    const closed = (): void => fail(new HandshakeError('EOF', 'ECONNRESET', false));
    const timer = nodeTimers.after(timeoutMs, () =>
      fail(new HandshakeError('i/o timeout', 'ETIMEDOUT', false)),
    );
    secured.once('error', fail).once('close', closed);
    secured.once('secureConnect', () => {
      timer.clear();
      // Whoever waits for the result hears of the end by `destroyed`.
      secured.on('error', () => {});
      secured.off('error', fail).off('close', closed);
      try {
        const problem = trust && serverProblem(secured, trust, serverName);
        if (problem === undefined) resolve(secured);
        else fail(problem);
      } catch (error) {
        secured.destroy();
        reject(error);
      }
    });
  });
}

function serverProblem(
  secured: tls.TLSSocket,
  trust: Trust,
  serverName: string,
): HandshakeError | undefined {
  const sent = sentCertificates(secured);
  const chains = secured.authorized ? [] : trust.chains(sent);
  if (typeof chains === 'string') return untrusted(chains);
  const [own] = sent;
  const problem = own && hostNameProblem(readCertificate(own.raw), serverName);
  if (own !== undefined && problem === undefined) return undefined;
  const text = `tls: failed to verify certificate: ${problem ?? 'x509: no certificate'}`;
  return new HandshakeError(text, 'ERR_TLS_CERT_ALTNAME_INVALID', false);
}
