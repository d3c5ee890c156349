/** Anybody can get a certificate from the CAs of the system. If only those vouch for a peer, it matters which site it is for. */
import type { TLSSocket } from 'node:tls';
import type { TlsOptions } from '../../options/types.ts';
import { sentCertificates } from '../tls/peer-chain.ts';
import { type Certificate, readCertificate } from './certificate.ts';
import { addressText, hostNameProblem } from './host-name.ts';

/** See `TlsState.foreignSites`. `secured` was accepted with the block `tls`. */
export function foreignSites(secured: TLSSocket, tls: TlsOptions): string[] | undefined {
  const isChosen = tls.caFile !== '' || tls.map || tls.checkKnownUrls || tls.pinnedCerts?.length;
  if (!tls.verify || isChosen) return undefined;
  const peer = readCertificate(sentCertificates(secured)[0]!.raw);
  const own = readCertificate(secured.getX509Certificate()!.raw);
  if (covers(own, peer) || covers(peer, own)) return undefined;
  return [...hostsOf(peer), ...(peer.rules.names?.emails ?? [])];
}

const covers = (one: Certificate, other: Certificate): boolean =>
  hostsOf(other).some((host) => hostNameProblem(one, host) === undefined);

function hostsOf({ rules: { names } }: Certificate): string[] {
  return names === undefined ? [] : [...names.dnsNames, ...names.addresses.map(addressText)];
}
