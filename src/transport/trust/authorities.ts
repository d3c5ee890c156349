/**
 * Certificates that are trusted as they stand: those of a `ca_file`, or of the system. A file may hold hundreds of which a
 * connection needs one, so they are only sorted by their names at first, and read when somebody asks.
 */
import { pemBlocks } from '../../options/read/pem.ts';
import { type Certificate, readCertificate } from './certificate.ts';
import { atSubject } from './certificate-body.ts';
import { derTags } from './der.ts';

interface Entry {
  readonly der: Buffer;
  /** null: it cannot be read after all. */
  certificate?: Certificate | null;
}

export class Authorities {
  private readonly bySubject = new Map<string, Entry[]>();
  private count = 0;

  get size(): number {
    return this.count;
  }

  /** Adds the certificates of a PEM text; what is none is passed over. */
  add(pem: string): void {
    const clean = pem.match(cleanBlock) ?? [];
    if (clean.length === pem.split('-----BEGIN ').length - 1) {
      for (const block of clean) this.addCertificate(Buffer.from(block.slice(27, -25), 'base64'));
      return;
    }
    for (const { type, hasHeaders, der } of pemBlocks(pem)) {
      if (type === 'CERTIFICATE' && !hasHeaders) this.addCertificate(der);
    }
  }

  private addCertificate(der: Buffer): void {
    const subject = subjectOf(der);
    if (subject === undefined) return;
    const same = this.bySubject.get(subject);
    if (same?.some((entry) => entry.der.equals(der))) return;
    if (same === undefined) this.bySubject.set(subject, [{ der }]);
    else same.push({ der });
    this.count++;
  }

  /** Those of this name: DER. */
  named(subject: Buffer): Certificate[] {
    const entries = this.bySubject.get(subject.toString('latin1')) ?? [];
    return entries.flatMap((entry) => {
      if (entry.certificate === undefined) entry.certificate = readIfSound(entry.der);
      return entry.certificate ?? [];
    });
  }

  has({ subject, raw }: Pick<Certificate, 'subject' | 'raw'>): boolean {
    const entries = this.bySubject.get(subject.toString('latin1'));
    return entries?.some(({ der }) => der.equals(raw)) === true;
  }

  /** For OpenSSL, which stops reading at the first one that is damaged. */
  toPem(): string[] {
    return [...this.bySubject.values()].flat().map(({ der }) => pemText(der));
  }
}

/** As systems write them by the hundred: read ten times as fast as what may have headers, blanks and damage. */
const cleanBlock =
  /^-----BEGIN CERTIFICATE-----\n[A-Za-z0-9+/\n]+={0,2}\n-----END CERTIFICATE-----$/gm;

function readIfSound(der: Buffer): Certificate | null {
  try {
    return readCertificate(der);
  } catch {
    return null;
  }
}

/** The DER of its name, a character per byte; undefined when these bytes are no certificate. */
function subjectOf(der: Buffer): string | undefined {
  try {
    return atSubject(der).next(derTags.sequence).whole.toString('latin1');
  } catch {
    return undefined;
  }
}

function pemText(der: Buffer): string {
  const lines = der.toString('base64').match(/.{1,64}/g) ?? [];
  return `-----BEGIN CERTIFICATE-----\n${lines.join('\n')}\n-----END CERTIFICATE-----\n`;
}
