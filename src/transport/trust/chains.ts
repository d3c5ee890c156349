/**
 * The ways from a certificate to trusted ones, by the rules of Go's Certificate.Verify: every certificate of the
 * authorities is trusted as it stands, whoever signed it; key usages of the peer's own certificate do not count, extended
 * ones do, along the whole way; names must lie within what the authorities above may certify.
 *
 * Nobody else may check what is left out here: a chain that comes out of this module is good.
 */
import type { Authorities } from './authorities.ts';
import type { Certificate } from './certificate.ts';
import { namesAllowed } from './name-constraints.ts';

/** Signatures checked for one peer, as in Go: a peer may send certificates made to cost time. */
const signatureChecksMax = 100;
const chainLengthMax = 10;
const chainsMax = 16;

/** What the peer is in the handshake. */
export type PeerRole = 'client' | 'server';

export interface ChainQuestion {
  readonly leaf: Certificate;
  /** What the peer sent along. */
  readonly intermediates: readonly Certificate[];
  readonly authorities: Pick<Authorities, 'named' | 'has'>;
  readonly role: PeerRole;
  readonly nowMs: number;
}

/** Why there is no chain, by the name that Node gives to it. */
export type ChainProblem =
  | 'CERT_HAS_EXPIRED'
  | 'CERT_NOT_YET_VALID'
  | 'INVALID_PURPOSE'
  | 'PERMITTED_VIOLATION'
  | 'UNHANDLED_CRITICAL_EXTENSION'
  | 'UNABLE_TO_GET_ISSUER_CERT';

/** Each chain begins with the peer's certificate and ends with a trusted one; a trusted peer is a chain by itself. */
export function findChains(question: ChainQuestion): Certificate[][] | ChainProblem {
  const { leaf, authorities, role, nowMs } = question;
  const problem = problemAt(leaf, nowMs);
  if (problem !== undefined) return problem;
  const chains = authorities.has(leaf) ? [[leaf]] : new ChainSearch(question).from([leaf]);
  if (chains.length === 0) return 'UNABLE_TO_GET_ISSUER_CERT';
  const fitting = chains.filter((chain) => serves(chain, role));
  if (fitting.length === 0) return 'INVALID_PURPOSE';
  const allowed = fitting.filter(keepsNames);
  return allowed.length === 0 ? 'PERMITTED_VIOLATION' : allowed;
}

function problemAt({ x509, rules }: Certificate, nowMs: number): ChainProblem | undefined {
  if (rules.unknownCritical) return 'UNHANDLED_CRITICAL_EXTENSION';
  // What cannot be read is no time at which it would be valid.
  if (!(Date.parse(x509.validFrom) <= nowMs)) return 'CERT_NOT_YET_VALID';
  return nowMs <= Date.parse(x509.validTo) ? undefined : 'CERT_HAS_EXPIRED';
}

const anyPurpose = '2.5.29.37.0';
const purposes = { server: '1.3.6.1.5.5.7.3.1', client: '1.3.6.1.5.5.7.3.2' };

/** Who names purposes, on the way from the authority, allows this one or any. */
export function serves(chain: readonly Certificate[], role: PeerRole): boolean {
  return chain.every(
    ({ rules }) =>
      rules.purposes.length === 0 ||
      rules.purposes.includes(anyPurpose) ||
      rules.purposes.includes(purposes[role]),
  );
}

/** Authorities that may certify some names only have certified no others, in any certificate below. */
function keepsNames(chain: readonly Certificate[]): boolean {
  return chain.every(({ rules: { constraints } }, at) => {
    if (constraints === undefined) return true;
    const below = chain.slice(0, at);
    return below.every(({ rules: { names } }) => !names || namesAllowed(constraints, names));
  });
}

/**
 * Looks at signatures from the trusted end first: no key is used that nobody trusted has signed, so that a stranger cannot make
 * this dear with large keys and certificates that sign each other.
 */
class ChainSearch {
  private readonly question: ChainQuestion;
  private readonly found: Certificate[][] = [];
  /** What the peer sent along and an authority stands behind. */
  private readonly anchored: Certificate[] = [];
  private readonly signed = new Map<Certificate, Map<Certificate, boolean>>();
  private checksLeft = signatureChecksMax;

  constructor(question: ChainQuestion) {
    this.question = question;
    let open = question.intermediates.filter(({ rules }) => rules.authority);
    for (let before = -1; before !== this.anchored.length;) {
      before = this.anchored.length;
      open = open.filter((certificate) => {
        const parents = [...question.authorities.named(certificate.issuer), ...this.anchored];
        const known = parents.some((parent) => this.signs(parent, certificate));
        if (known) this.anchored.push(certificate);
        return !known;
      });
    }
  }

  from(chain: Certificate[]): Certificate[][] {
    this.extend(chain);
    return this.found;
  }

  private extend(chain: Certificate[]): void {
    const last = chain[chain.length - 1] as Certificate;
    if (chain.length >= chainLengthMax) return;
    for (const root of this.question.authorities.named(last.issuer)) {
      if (this.mayFollow(chain, root)) this.found.push([...chain, root]);
      if (this.found.length >= chainsMax) return;
    }
    for (const next of this.anchored) {
      if (this.mayFollow(chain, next)) this.extend([...chain, next]);
      if (this.found.length >= chainsMax) return;
    }
  }

  private mayFollow(chain: readonly Certificate[], parent: Certificate): boolean {
    if (chain.some(({ raw }) => raw.equals(parent.raw))) return false;
    if (chain.length - 1 > parent.rules.pathLengthMax) return false;
    return this.signs(parent, chain[chain.length - 1] as Certificate);
  }

  private signs(parent: Certificate, child: Certificate): boolean {
    if (!parent.subject.equals(child.issuer)) return false;
    const known = this.signed.getOrInsertComputed(parent, () => new Map());
    return known.getOrInsertComputed(child, () => this.checkSignature(parent, child));
  }

  private checkSignature(parent: Certificate, child: Certificate): boolean {
    if (!parent.rules.maySign || child.rules.weaklySigned) return false;
    if (problemAt(parent, this.question.nowMs) !== undefined || this.checksLeft === 0) return false;
    this.checksLeft--;
    return child.x509.verify(parent.x509.publicKey);
  }
}
