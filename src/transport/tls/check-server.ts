/** What the tls block of a dialling side may ask of the server beyond a trusted chain: a pinned key, and a good OCSP status. */
import type { TLSSocket } from 'node:tls';
import type { TlsOptions } from '../../options/types.ts';
import { peerRejection } from '../ocsp/handshake.ts';
import type { BlockOcsp } from '../ocsp/ocsp.ts';
import { HandshakeError } from './handshake-error.ts';
import { describePeerCertificate } from './peer-certificate.ts';
import { sentCertificates } from './peer-chain.ts';

/** Throws a HandshakeError. */
export function checkServerPin(secured: TLSSocket, { pinnedCerts }: TlsOptions): void {
  if (pinnedCerts === undefined) return;
  const [own] = sentCertificates(secured);
  if (own !== undefined && pinnedCerts.includes(describePeerCertificate(own.raw).spkiSha256))
    return;
  throw new HandshakeError('certificate not pinned', 'ERR_NOT_PINNED', false);
}

/** Nothing must be sent or read before this resolves. Rejects with a HandshakeError. */
export async function checkServerStatus(
  secured: TLSSocket,
  tls: TlsOptions,
  ocsp: BlockOcsp | undefined,
): Promise<void> {
  const verifier = ocsp?.serverVerifier?.();
  if (verifier === undefined && tls.ocspPeer?.verify !== true) return;
  const reason = verifier ? await peerRejection(secured, verifier) : 'OCSP is not ready';
  if (reason !== undefined) throw new HandshakeError(reason, 'ERR_OCSP_PEER', false);
}
