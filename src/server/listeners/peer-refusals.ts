/**
 * Whether other servers would refuse this one's certificate on a route or gateway. It gets the test that this server applies to
 * theirs. That assumes that they have the same `ca_file` and pins, and the same names in their lists. They need not, so most results
 * count only if the certificate that is in use has passed.
 */
import { textFileBytes } from '../../base/text-file.ts';
import { splitHostPort } from '../../options/read/go-url.ts';
import { pemBlocks } from '../../options/read/pem.ts';
import type { Options, TlsOptions } from '../../options/types.ts';
import { describePeerCertificate } from '../../transport/tls/peer-certificate.ts';
import { type Certificate, readCertificate } from '../../transport/trust/certificate.ts';
import { type PeerRole, serves } from '../../transport/trust/chains.ts';
import { hostNameProblem } from '../../transport/trust/host-name.ts';
import { Trust } from '../../transport/trust/trust.ts';

type ReadFile = (path: string) => Buffer;

export interface CertificateSource {
  readonly options: Options;
  readonly readFile: ReadFile;
}

/** A tls block with which this server shows itself to others. */
interface LinkBlock {
  readonly name: string;
  readonly tls: TlsOptions;
  /** What the server is in the handshakes that the configuration asks for. */
  readonly roles: readonly PeerRole[];
  /** Names under which others may dial it. Undefined: the block only dials, and its `ca_file` is about another cluster. */
  readonly hosts: readonly string[] | undefined;
}

const reasons = {
  client:
    'it does not allow client authentication. Get one with the extended key usages serverAuth and clientAuth',
  server:
    'it does not allow server authentication. Get one with the extended key usages serverAuth and clientAuth',
  authority:
    'the authorities of this block do not accept it. Add its CA to the ca_file of all servers first, and put its intermediate certificates into the cert_file',
  pin: 'its key is not in pinned_certs. Add it there on all servers first',
  name: 'it has none of the host names in the list of servers or in advertise. Get one with the name of this server',
} as const;

type Reason = keyof typeof reasons;

const textOf = ({ name, tls }: LinkBlock, reason: Reason): string =>
  `tls: other servers would refuse the certificate "${certFileOf(tls)}" for ${name}, because ${reasons[reason]}`;

/** One sentence for each certificate that cannot work, whatever the other servers are configured with. */
export function certainRefusals({ options, readFile }: CertificateSource): string[] {
  return linkBlocks(options).flatMap((block) =>
    reasonsOf(block, block.tls, readFile)
      .filter((reason) => block.roles.some((role) => role === reason))
      .map((reason) => textOf(block, reason)),
  );
}

/** The certificate of the cluster is not from one of its own authorities. That works only if the servers differ in them. */
export function likelyRefusals({ options, readFile }: CertificateSource): string[] {
  return linkBlocks(options)
    .filter(
      (block) =>
        block.name === 'cluster' && reasonsOf(block, block.tls, readFile).includes('authority'),
    )
    .map((block) => textOf(block, 'authority'));
}

/** One sentence for each test that the files of `next` fail, and that those of `loaded` pass. */
export function newRefusals(loaded: CertificateSource, next: CertificateSource): string[] {
  const before = linkBlocks(loaded.options);
  return linkBlocks(next.options).flatMap((block) => {
    const old = before.find(({ name }) => name === block.name);
    if (old === undefined) return [];
    const known = reasonsOf(block, old.tls, loaded.readFile);
    return reasonsOf(block, block.tls, next.readFile)
      .filter((reason) => !known.includes(reason))
      .map((reason) => textOf(block, reason));
  });
}

export function linkBlocks({ cluster, routes, gateway }: Options): LinkBlock[] {
  const blocks: LinkBlock[] = [];
  const advertised = (text: string): string[] => (text ? [splitHostPort(text)?.host ?? text] : []);
  if (cluster.port !== 0 && cluster.tls !== undefined) {
    const hosts = [...routes.map(({ hostname }) => hostname), ...advertised(cluster.advertise)];
    const roles: PeerRole[] = routes.length > 0 ? ['client', 'server'] : ['server'];
    blocks.push({ name: 'cluster', tls: cluster.tls, roles, hosts });
  }
  if (gateway.port === 0) return blocks;
  const others = gateway.gateways.filter(({ name }) => name !== gateway.name);
  if (gateway.tls !== undefined) {
    const own = gateway.gateways.find(({ name }) => name === gateway.name)?.urls ?? [];
    const hosts = [...own.map(({ hostname }) => hostname), ...advertised(gateway.advertise)];
    const dials = others.some(({ tls }) => tls === undefined);
    blocks.push({
      name: 'gateway',
      tls: gateway.tls,
      roles: dials ? ['client', 'server'] : ['server'],
      hosts,
    });
  }
  for (const { name, tls } of others)
    if (tls !== undefined)
      blocks.push({ name: `gateway ${name}`, tls, roles: ['client'], hosts: undefined });
  return blocks;
}

const certFileOf = (tls: TlsOptions): string =>
  tls.certFile || (tls.certificates[0]?.certFile ?? '');

/** `files` names the certificate and the authorities. Files that cannot be used are reported by the code that loads them. */
function reasonsOf(block: LinkBlock, files: TlsOptions, readFile: ReadFile): Reason[] {
  try {
    const blocks = pemBlocks(textFileBytes(readFile(certFileOf(files))).toString('latin1'));
    const chain = blocks.flatMap(({ type, der }) =>
      type === 'CERTIFICATE' ? readCertificate(der) : [],
    );
    if (chain.length === 0) return [];
    if (block.hosts === undefined) return serves(chain.slice(0, 1), 'client') ? [] : ['client'];
    return [...trustReasons(chain, files, readFile), ...identityReasons(chain[0]!, block)];
  } catch {
    return [];
  }
}

/** A certificate that has expired, or is not valid yet, is reported by its times. */
function trustReasons(
  chain: readonly Certificate[],
  files: TlsOptions,
  readFile: ReadFile,
): Reason[] {
  const found = new Set<Reason>();
  for (const role of ['client', 'server'] as const) {
    const result = new Trust(files, role, readFile).chains(chain.map(({ x509 }) => x509));
    if (result === 'INVALID_PURPOSE' || !serves(chain.slice(0, 1), role)) found.add(role);
    else if (typeof result === 'string' && !result.startsWith('CERT_')) found.add('authority');
  }
  return [...found];
}

function identityReasons(own: Certificate, { tls, hosts = [] }: LinkBlock): Reason[] {
  const found: Reason[] = [];
  const { spkiSha256 } = describePeerCertificate(own.raw);
  if (tls.pinnedCerts?.every((pin) => pin.toLowerCase() !== spkiSha256)) found.push('pin');
  if (!tls.insecure && hosts.every((host) => hostNameProblem(own, host) !== undefined))
    found.push('name');
  return found;
}
