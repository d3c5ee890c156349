/** Makes the server side of a TLS connection out of an accepted socket. Loaded only with TLS. */

import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type * as net from 'node:net';
import type { TLSSocket } from 'node:tls';
import { isProgramFault } from '../../base/program-fault.ts';
import type { TlsOptions } from '../../options/types.ts';
import type { SecureLayer } from '../node-network.ts';
import { peerRejection, stapleReady } from '../ocsp/handshake.ts';
import type { BlockOcsp, PeerCheck, StapleSource } from '../ocsp/ocsp.ts';
import { LateStream } from '../tcp.ts';
import { foreignSites } from '../trust/foreign-sites.ts';
import type { Trust } from '../trust/trust.ts';
import { type CertificateIdentities, certificateIdentities } from './certificate-identities.ts';
import { checkServerStatus } from './check-server.ts';
import { HandshakeError, handshakeError } from './handshake-error.ts';
import { awaitHandshakeTurn } from './handshake-turn.ts';
import { loadedFiles } from './loaded-files.ts';
import { chainMax, sentCertificates } from './peer-chain.ts';
import { certificateAlerts, forgetAlert, turnAway } from './tls-alert.ts';
import { buildTlsClient, buildTlsServer, describeTls, secureAccepted } from './tls-context.ts';
import { connectSecure } from './tls-dial.ts';
import type { TlsState } from './tls-state.ts';

/** Reads the certificates. Throws an Error whose text can be shown. */
export function createSecureLayer(tls: TlsOptions, ocsp?: BlockOcsp): SecureLayer {
  const settings = buildTlsServer(tls, readFileSync, ocsp);
  return {
    missing: settings.missing,
    async upgrade(socket: net.Socket, timeoutMs: number, first: boolean) {
      if (ocsp?.stapler !== undefined) await checkStaple(socket, ocsp.stapler, timeoutMs);
      const leftMs = await awaitHandshakeTurn(socket, timeoutMs);
      const secured = await secureAccepted(socket, settings, leftMs);
      try {
        if (ocsp?.verifier !== undefined) await checkPeer(secured, ocsp.verifier);
        const state = new SecuredState(secured, first, settings.trust);
        state.foreignSites = foreignSites(secured, tls);
        forgetAlert(secured);
        return { stream: new LateStream(secured), state };
      } catch (error) {
        await turnAway(secured, certificateAlerts.bad);
        throw error;
      }
    },
  };
}

interface DialledHandshake {
  readonly serverName: string;
  readonly timeoutMs: number;
  readonly ocsp?: BlockOcsp | undefined;
}

/** The client side of a handshake. Rejects with the reason, the socket destroyed. */
export async function secureDialled(
  socket: net.Socket,
  tls: TlsOptions,
  { serverName, timeoutMs, ocsp }: DialledHandshake,
): Promise<{ stream: LateStream; state: TlsState }> {
  const options = { ...buildTlsClient(tls, loadedFiles.get(tls)), socket, serverName };
  const secured = await connectSecure(options, timeoutMs);
  try {
    if (secured.destroyed) throw new HandshakeError('EOF', 'ECONNRESET', false);
    secured.pause();
    await checkServerStatus(secured, tls, ocsp);
    return { stream: new LateStream(secured), state: new SecuredState(secured, false, undefined) };
  } catch (error) {
    secured.destroy();
    throw isProgramFault(error) ? error : handshakeError(error as Error);
  }
}

/** Without a valid status of our certificate there is no handshake. */
async function checkStaple(
  socket: net.Socket,
  stapler: StapleSource,
  timeoutMs: number,
): Promise<void> {
  try {
    await stapleReady(stapler, timeoutMs);
  } catch (error) {
    socket.destroy();
    const { message } = error as Error;
    throw new HandshakeError(message, 'ERR_OCSP_STAPLE', false, error as Error);
  }
  if (socket.destroyed) throw new HandshakeError('EOF', 'ERR_OCSP_STAPLE', true);
}

async function checkPeer(secured: TLSSocket, verifier: PeerCheck): Promise<void> {
  const reason = await peerRejection(secured, verifier);
  if (reason !== undefined) throw new HandshakeError(reason, 'ERR_OCSP_PEER', false);
}

/** What was negotiated; the certificate stays with the socket until somebody asks who it is. */
class SecuredState implements TlsState {
  readonly version: string;
  readonly cipherSuite: string;
  readonly first: boolean;
  readonly peerCertificates: TlsState['peerCertificates'];
  foreignSites: readonly string[] | undefined;
  private readonly socket: TLSSocket;
  private readonly trust: Trust | undefined;

  constructor(socket: TLSSocket, first: boolean, trust: Trust | undefined) {
    checkCertificate(socket);
    const { version, cipherSuite, peerCertificates } = describeTls(socket);
    this.first = first;
    this.version = version;
    this.cipherSuite = cipherSuite;
    this.peerCertificates = peerCertificates;
    this.socket = socket;
    this.trust = trust;
  }

  get peerIdentities(): CertificateIdentities | undefined {
    const [certificate] = sentCertificates(this.socket);
    return certificate && certificateIdentities(certificate.raw);
  }

  get peerChain(): string[] {
    const found = this.trust?.chains(sentCertificates(this.socket)) ?? [];
    const [chain] = typeof found === 'string' ? [] : found;
    if (chain !== undefined) return chain.map(({ x509 }) => x509.toString());
    return trustedChain(this.socket).map((der) => new X509Certificate(der).toString());
  }
}

/** The peer's certificates up to the authority, which it need not have sent: DER. */
function trustedChain(socket: TLSSocket): Buffer[] {
  const chain: Buffer[] = [];
  let certificate = socket.getPeerCertificate(true);
  // Nothing is an empty object here, and an authority its own issuer.
  while (certificate?.raw !== undefined && chain.length < chainMax) {
    chain.push(certificate.raw);
    if (certificate.issuerCertificate === certificate) break;
    certificate = certificate.issuerCertificate;
  }
  return chain;
}

/** Go is stricter than OpenSSL about what a certificate is; nobody gets in with less. */
function checkCertificate(socket: TLSSocket): void {
  const [certificate] = sentCertificates(socket);
  if (certificate === undefined || certificateIdentities(certificate.raw) !== undefined) return;
  const text = 'tls: failed to parse client certificate: x509: malformed certificate';
  throw new HandshakeError(text, 'ERR_CERTIFICATE_MALFORMED', false);
}
