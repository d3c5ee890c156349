import { isSubsetMatch } from '../../subject/match.ts';
import { type ActivationClaims, validateActivation } from './activation-claims.ts';
import { validateTimeFrame } from './claims-data.ts';
import type { RevocationList } from './export-claims.ts';
import { type ImportClaims, validateImport } from './import-claims.ts';
import { isRevoked } from './revocations.ts';
import { type KeyOf, tryDecodeActivation } from './token.ts';
import type { Signers } from './trust.ts';
import { Issues } from './validation.ts';

/** Who exports, as far as activation tokens are judged by it. */
export interface Exporter {
  readonly name: string;
  /** Keys that sign for it: see `signersOf`. */
  readonly signers: Signers;
  readonly keyOf?: KeyOf;
}

/**
 * The claims of the activation token with which `importer` imports, if the token counts: made for this
 * importer and this subject, issued by the exporter or a signing key of it, in force at `nowSeconds`,
 * and not revoked. The import ends when the claims expire (`exp`).
 */
export function activationOf(
  claim: ImportClaims,
  importer: string,
  exporter: Exporter,
  nowSeconds: number,
  revocations?: RevocationList,
): ActivationClaims | undefined {
  if (claim.token === '') return undefined;
  const issues = new Issues();
  const token = tryDecodeActivation(claim.token, exporter.keyOf);
  validateImport(claim, importer, () => token, issues);
  if (issues.blocks(true)) return undefined;
  if (token === undefined || !isTrusted(token, exporter) || !covers(token, claim)) return undefined;
  validateTimeFrame(token, nowSeconds, issues);
  validateActivation(token, issues);
  if (issues.blocks(true) || (token.exp !== 0 && token.exp <= nowSeconds)) return undefined;
  const revoked = revocations !== undefined && isRevoked(revocations, token.sub, token.iat);
  return revoked ? undefined : token;
}

/** Without `issuer_account` the issuer is the account itself. A key with a scope signs only users. */
function isTrusted(token: ActivationClaims, exporter: Exporter): boolean {
  const { name, signers } = exporter;
  const { iss, nats } = token;
  return (
    (nats.issuer_account || iss) === name && signers.has(iss) && signers.get(iss) === undefined
  );
}

/** nats-server takes `foo.>` for a part of `foo.*` here. */
function covers(token: ActivationClaims, claim: ImportClaims): boolean {
  const imported = claim.type === 'service' && claim.to !== '' ? claim.to : claim.subject;
  return isSubsetMatch(imported, token.nats.subject);
}
