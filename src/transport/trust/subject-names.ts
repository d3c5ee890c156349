/** The subject alternative names of a certificate: who it stands for. */
import { sanUriText } from '../tls/san-uri.ts';
import { DerReader } from './der.ts';

export interface SubjectNames {
  readonly emails: readonly string[];
  readonly dnsNames: readonly string[];
  /** As Go prints them. */
  readonly uris: readonly string[];
  /** Four or sixteen bytes each. */
  readonly addresses: readonly Buffer[];
  /** None of a kind that is known here. */
  readonly empty: boolean;
}

const tags = { email: 0x81, dns: 0x82, uri: 0x86, address: 0x87 };

/** Throws when nats-server would call the certificate malformed. */
export function readAlternativeNames(value: Buffer | undefined): SubjectNames | undefined {
  if (value === undefined) return undefined;
  const emails: string[] = [];
  const dnsNames: string[] = [];
  const uris: string[] = [];
  const addresses: Buffer[] = [];
  for (const { tag, content } of new DerReader(value).enter().rest()) {
    if (tag === tags.email) emails.push(asciiText(content));
    else if (tag === tags.dns) dnsNames.push(asciiText(content));
    else if (tag === tags.uri) uris.push(uriText(content));
    else if (tag === tags.address) addresses.push(address(content));
  }
  const empty = [emails, dnsNames, uris, addresses].every(({ length }) => length === 0);
  return { emails, dnsNames, uris, addresses, empty };
}

export function asciiText(bytes: Buffer): string {
  if (bytes.some((byte) => byte > 0x7f)) throw new RangeError('not ASCII');
  return bytes.toString('latin1');
}

function uriText(bytes: Buffer): string {
  const text = sanUriText(asciiText(bytes));
  if (text === undefined) throw new RangeError('not a URI');
  return text;
}

function address(bytes: Buffer): Buffer {
  if (bytes.length !== 4 && bytes.length !== 16) throw new RangeError('not an address');
  return bytes;
}
