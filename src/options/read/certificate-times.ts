/** When the certificates of a configuration expire. A server reads this at its start and at each reload, as it does the certificates. */
import { X509Certificate } from 'node:crypto';
import { textFileBytes } from '../../base/text-file.ts';
import type { Options } from '../types.ts';
import { pemBlocks } from './pem.ts';
import { tlsBlocks } from './tls-blocks.ts';

export interface CertificateTime {
  /** The tls block: `clients`, `cluster`, `leafnodes remote 1` and so on. */
  readonly block: string;
  /** The option that names the file. For a `ca_file`, the authority that expires last counts. */
  readonly option: 'cert_file' | 'ca_file';
  readonly file: string;
  readonly issuedMs: number;
  readonly endMs: number;
}

type ReadFile = (path: string) => Buffer;
type Validity = Pick<CertificateTime, 'issuedMs' | 'endMs'>;

/** A file that cannot be read is left out, because the code that loads it reports that. */
export function certificateTimes(options: Options, readFile: ReadFile): CertificateTime[] {
  const times: CertificateTime[] = [];
  for (const [block, tls, checksPeers] of tlsBlocks(options)) {
    if (tls === undefined) continue;
    const files = new Set([tls, ...tls.certificates].map(({ certFile }) => certFile));
    for (const file of files) {
      const [own] = validitiesIn(file, readFile);
      if (own !== undefined) times.push({ block, option: 'cert_file', file, ...own });
    }
    if (!checksPeers && !tls.verify && !tls.verifyOptional && !tls.map) continue;
    const [last] = validitiesIn(tls.caFile, readFile).sort((a, b) => b.endMs - a.endMs);
    if (last !== undefined) times.push({ block, option: 'ca_file', file: tls.caFile, ...last });
  }
  return times;
}

function validitiesIn(file: string, readFile: ReadFile): Validity[] {
  if (file === '') return [];
  try {
    const blocks = pemBlocks(textFileBytes(readFile(file)).toString('latin1'));
    return blocks.flatMap(({ type, der }) => (type === 'CERTIFICATE' ? validityOf(der) : []));
  } catch {
    return [];
  }
}

function validityOf(der: Buffer): Validity[] {
  try {
    const { validFrom, validTo } = new X509Certificate(der);
    return [{ issuedMs: Date.parse(validFrom), endMs: Date.parse(validTo) }];
  } catch {
    return [];
  }
}

/** The clock of the authority that has just issued a certificate may be ahead. */
const issuerSkewMs = 5 * 60_000;

const timeText = (ms: number): string => new Date(ms).toISOString().replace('.000', '');

/** One sentence for each of them that has expired, and for each `cert_file` that is not valid yet. */
export function expiryProblems(times: readonly CertificateTime[], nowMs: number): string[] {
  const isEarly = ({ option, issuedMs }: CertificateTime): boolean =>
    option === 'cert_file' && issuedMs > nowMs + issuerSkewMs;
  return times
    .filter((one) => one.endMs < nowMs || isEarly(one))
    .map(({ block, option, file, issuedMs, endMs }) => {
      if (endMs >= nowMs)
        return `tls: the certificate "${file}" for ${block} is not valid before ${timeText(issuedMs)}, so new connections fail. Check the clock, or keep the old certificate until then`;
      const when = timeText(endMs);
      return option === 'cert_file'
        ? `tls: the certificate "${file}" for ${block} expired at ${when}, so new connections fail. Renew it`
        : `tls: all authorities in the ca_file "${file}" for ${block} had expired by ${when}, so no peer is trusted. Add a valid one`;
    });
}
