/**
 * Peer certificates as /connz shows them: the subject in the form of Go's pkix.Name, and SHA-256 of
 * the public key and of the certificate. Node prints names in a form that cannot be taken apart
 * again, so the few fields needed are read from the certificate's DER.
 */
import { createHash } from 'node:crypto';
import { atSubject, type Extension, readExtensions } from '../trust/certificate-body.ts';
import { derTags } from '../trust/der.ts';
import { knownNameText, nameText, readName } from './distinguished-name.ts';

export interface PeerCertificate {
  subject: string;
  /** Lower-case hex. */
  spkiSha256: string;
  certSha256: string;
}

/** Throws when it is no certificate that Go would take. */
export function describePeerCertificate(der: Uint8Array): PeerCertificate {
  const { subject, publicKey } = certificateFields(der);
  return {
    subject: nameText(readName(subject)),
    spkiSha256: sha256(publicKey),
    certSha256: sha256(der),
  };
}

/** The DER of a name as nats-server's OCSP lines and events show it: only attributes it knows. */
export function describeName(der: Buffer): string {
  return knownNameText(readName(der));
}

function sha256(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex');
}

export interface CertificateFields {
  /** DER. */
  readonly subject: Buffer;
  /** DER of the SubjectPublicKeyInfo. */
  readonly publicKey: Buffer;
  readonly extensions: readonly Extension[];
}

export function certificateFields(der: Uint8Array): CertificateFields {
  const body = atSubject(der);
  const subject = body.next(derTags.sequence).whole;
  const publicKey = body.next(derTags.sequence).whole;
  return { subject, publicKey, extensions: readExtensions(body) };
}
