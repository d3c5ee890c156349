import type { CertificateIdentities } from './certificate-identities.ts';

/** What the security layer told about a TLS connection. */
export interface TlsState {
  /** `1.2` or `1.3` */
  readonly version: string;
  /** Go's name of the cipher suite. */
  readonly cipherSuite: string;
  readonly first: boolean;
  readonly peerCertificates: readonly {
    subject: string;
    spkiSha256: string;
    certSha256: string;
  }[];
  /**
   * Who the peer's own certificate says it is, read when asked for. Undefined: it showed none, or it
   * is gone.
   */
  readonly peerIdentities?: CertificateIdentities | undefined;
  /** PEM of the peer's certificates, its own first, verified; read when asked for. */
  readonly peerChain?: readonly string[];
  /**
   * Set if only the CAs of the system vouch for a peer that has connected, and its certificate shares no name with this server's:
   * the host names, addresses and e-mail addresses in it. A certificate without any is not from a public CA.
   */
  readonly foreignSites?: readonly string[] | undefined;
}

/** Reads now what is otherwise read on demand, for another thread or for a login that outlives its socket. */
export function copyTlsState(state: TlsState): TlsState {
  const { version, cipherSuite, first, peerCertificates, peerIdentities, peerChain = [] } = state;
  const { foreignSites } = state;
  return { version, cipherSuite, first, peerCertificates, peerIdentities, peerChain, foreignSites };
}
