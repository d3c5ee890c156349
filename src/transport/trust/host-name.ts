/**
 * Is this the certificate of the server that was dialled? By the subject alternative names alone, as in Go: a common name is
 * no host name. A wildcard stands for one whole label, the first.
 */
import { isIP } from 'node:net';
import type { Certificate } from './certificate.ts';

/** Why not, in Go's words; undefined: it is. */
export function hostNameProblem(certificate: Certificate, host: string): string | undefined {
  const bare = /^\[(.*)\]$/.exec(host)?.[1] ?? host;
  const { names } = certificate.rules;
  if (isIP(bare) !== 0) {
    if (certificate.x509.checkIP(bare) !== undefined) return undefined;
    const valid = names?.addresses.map(addressText) ?? [];
    if (valid.length > 0) return `x509: certificate is valid for ${valid.join(', ')}, not ${bare}`;
    return `x509: cannot validate certificate for ${bare} because it doesn't contain any IP SANs`;
  }
  const dnsNames = names?.dnsNames ?? [];
  if (dnsNames.some((name) => matches(name, host))) return undefined;
  if (names === undefined && matches(commonName(certificate), host)) {
    return 'x509: certificate relies on legacy Common Name field, use SANs instead';
  }
  return dnsNames.length === 0
    ? `x509: certificate is not valid for any names, but wanted to match ${host}`
    : `x509: certificate is valid for ${dnsNames.join(', ')}, not ${host}`;
}

const label = /^[a-z0-9_][a-z0-9_-]*$/;

function matches(name: string, host: string): boolean {
  const pattern = name.toLowerCase();
  const wanted = host.toLowerCase();
  const labels = wanted.replace(/\.$/, '').split('.');
  const [first = '', ...rest] = pattern.split('.');
  const usual =
    pattern !== '*' &&
    labels.every((one) => label.test(one)) &&
    rest.every((one) => label.test(one)) &&
    (first === '*' || label.test(first));
  // Names that are none of a host must be the same to the letter.
  if (!usual) return pattern === wanted && wanted !== '' && wanted !== '.';
  const tail = labels.slice(1).join('.');
  return tail === rest.join('.') && (first === '*' || first === labels[0]);
}

function commonName({ x509 }: Certificate): string {
  return /^CN=(.*)$/m.exec(x509.subject)?.[1] ?? '';
}

export function addressText(bytes: Buffer): string {
  if (bytes.length === 4) return bytes.join('.');
  const groups = bytes.toString('hex').match(/.{4}/g) ?? [];
  return new URL(`http://[${groups.join(':')}]`).hostname.slice(1, -1);
}
