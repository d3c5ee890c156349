/**
 * Decides which peers a tls block trusts. OpenSSL verifies peers in the handshake with the same authorities, but more strictly than
 * nats-server: it requires the root above each of them, and key usages that Go ignores. So a peer that it refuses is verified again
 * here, by Go's rules. The system's authorities are not given to OpenSSL at all, because hundreds would have to be loaded for each
 * context.
 */

import type { X509Certificate } from 'node:crypto';
import { textFileBytes } from '../../base/text-file.ts';
import type { TlsOptions } from '../../options/types.ts';
import { wallClockMs } from '../../platform/node/real-time.ts';
import { Authorities } from './authorities.ts';
import { type Certificate, readCertificate } from './certificate.ts';
import { type ChainProblem, findChains, type PeerRole } from './chains.ts';
import { systemAuthorities } from './system-authorities.ts';

type ReadFile = (path: string) => Uint8Array;

/** Certificates that a peer sends beyond this do not count. */
const sentMax = 16;

export class Trust {
  /** The authorities for OpenSSL. If there are none, its verdict is meaningless. */
  readonly ca: string[];
  private readonly own: Authorities | undefined;
  private readonly role: PeerRole;

  /** `role` is the role of the peers. Reads the `ca_file`, if there is one, and throws if that fails. */
  constructor({ caFile }: Pick<TlsOptions, 'caFile'>, role: PeerRole, readFile: ReadFile) {
    this.own = caFile === '' ? undefined : readAuthorities(caFile, readFile);
    this.ca = this.own?.toPem() ?? [];
    this.role = role;
  }

  /** Loads the authorities in advance, so that the first peer, and all others with it, need not wait. */
  load(): void {
    if (this.own === undefined) systemAuthorities();
  }

  get authorities(): Authorities {
    return this.own ?? systemAuthorities();
  }

  /** `sent`: what the peer sent, its own certificate first. */
  chains(sent: readonly X509Certificate[]): Certificate[][] | ChainProblem | 'MALFORMED' {
    let certificates: Certificate[];
    try {
      certificates = sent.slice(0, sentMax).map(({ raw }) => readCertificate(raw));
    } catch {
      return 'MALFORMED';
    }
    const [leaf, ...intermediates] = certificates;
    if (leaf === undefined) return 'UNABLE_TO_GET_ISSUER_CERT';
    const { authorities, role } = this;
    return findChains({ leaf, intermediates, authorities, role, nowMs: wallClockMs() });
  }
}

export function readAuthorities(caFile: string, readFile: ReadFile): Authorities {
  const authorities = new Authorities();
  authorities.add(textFileBytes(readFile(caFile)).toString('latin1'));
  return authorities;
}
