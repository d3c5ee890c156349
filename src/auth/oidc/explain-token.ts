/**
 * The report of `tnatsd oidc check`. It uses the checks of a login, but goes on after one has failed, and shows the
 * claims that each check has looked at. It never shows the signature, so the report cannot be used to log in.
 */
import { errorText } from '../../base/error-text.ts';
import { textOf } from '../../base/foreign-json.ts';
import type { SubjectPermissionInput } from '../permissions.ts';
import { claimAt, conditionHolds, pointerMeantBy } from './claims.ts';
import { fetchKeys, type KeyIo } from './fetch-keys.ts';
import type { OidcProvider } from './oidc-options.ts';
import { applyRules, type Grant, type OidcOptions } from './rules.ts';
import { signatureError } from './signature-check.ts';
import { hasManyTenants, providerOf } from './tenants.ts';
import { type OidcToken, readToken } from './token.ts';
import { isTime, tokenChecks } from './token-checks.ts';

export type Verdict = 'accepted' | 'refused' | 'unavailable';

const conclusions: Record<Verdict, string> = {
  accepted: 'The token is accepted.',
  refused: 'The token is refused.',
  unavailable: 'The token cannot be verified without the keys of its provider.',
};

class Report {
  readonly lines: string[] = [];
  verdict: Verdict = 'accepted';

  note(name: string, text: string, mark = ''): void {
    this.lines.push(`${mark.padEnd(8)}${name.padEnd(12)}${text}`);
  }

  /** `found` is what the token has. */
  check(name: string, found: string, error: string | undefined): void {
    if (error === undefined) this.note(name, found, 'ok');
    else this.fail(name, `${error}; ${found}`);
  }

  fail(name: string, text: string, verdict: Verdict = 'refused'): void {
    this.note(name, text, 'FAILED');
    if (this.verdict !== 'refused') this.verdict = verdict;
  }
}

const shown = (value: unknown): string => JSON.stringify(value) ?? 'missing';
const shownTime = (value: unknown): string =>
  isTime(value) ? new Date(value * 1000).toISOString() : shown(value);

export async function explainToken(
  sent: string,
  options: OidcOptions,
  io: KeyIo,
  nowMs: number,
): Promise<{ lines: string[]; verdict: Verdict }> {
  const report = new Report();
  const token = readToken(sent);
  const provider = token && providerOf(options.oidc, token.issuer);
  if (token === undefined) {
    report.fail(
      'format',
      'this is not a signed JWT with an issuer (iss); it may be an opaque token',
    );
  } else if (provider === undefined) {
    const issuers = shown(options.oidc.map(({ issuer }) => issuer));
    report.fail('issuer', `iss is ${shown(token.issuer)}, but the configuration has ${issuers}`);
  } else {
    explainChecks(report, token, provider, nowMs);
    await explainSignature(report, token, provider, io);
    explainRules(report, token, provider);
    explainGrant(report, applyRules(token, provider, options, nowMs));
  }
  const { lines, verdict } = report;
  return { lines: [...lines, '', conclusions[verdict]], verdict };
}

function explainChecks(report: Report, token: OidcToken, provider: OidcProvider, nowMs: number) {
  const { alg, kid, typ } = token.header;
  const { tid, exp, nbf } = token.claims;
  const { audienceClaim } = provider;
  const tenant = hasManyTenants(provider.issuer) ? `, tid is ${shown(tid)}` : '';
  const header = `alg is ${shown(alg)}, kid is ${shown(kid)}`;
  const named = shown(claimAt(token.claims, audienceClaim));
  const audience = `${audienceClaim} is ${named}, the configuration has ${shown(provider.audience)}`;
  const start = nbf === undefined ? '' : `nbf is ${shownTime(nbf)}, `;
  const times = `${start}exp is ${shownTime(exp)}, now is ${shownTime(Math.floor(nowMs / 1000))}`;
  report.check('issuer', shown(token.issuer) + tenant, tokenChecks.issuer(token, provider));
  report.check('header', header, tokenChecks.header(token, provider));
  report.check('type', `typ is ${shown(typ)}`, tokenChecks.type(token, provider));
  report.check('audience', audience, tokenChecks.audience(token, provider));
  report.check('lifetime', times, tokenChecks.lifetime(token, provider, nowMs));
}

async function explainSignature(
  report: Report,
  token: OidcToken,
  provider: OidcProvider,
  io: KeyIo,
): Promise<void> {
  const keys = await fetchKeys(provider, io).catch(errorText);
  if (typeof keys === 'string') report.fail('keys', keys, 'unavailable');
  else if (keys.size === 0) report.fail('keys', 'there is no public signing key', 'unavailable');
  else {
    const signed = { text: token.text, keyId: textOf(token.header.kid), iss: token.issuer };
    const error = await signatureError(signed, keys, provider.algorithms);
    if (error === '') report.note('signature', 'valid', 'ok');
    else report.fail('signature', error);
  }
}

function explainRules(report: Report, { claims }: OidcToken, { rules }: OidcProvider): void {
  for (const [index, { match }] of rules.entries()) {
    const failed = match.find((condition) => !conditionHolds(condition, claims));
    if (failed === undefined) {
      report.note(`rule ${index + 1}`, 'matches', 'ok');
      return;
    }
    const pointer = pointerMeantBy(claims, failed.claim);
    const hint = pointer === undefined ? '' : ` (for a nested claim, write ${shown(pointer)})`;
    const found = `${failed.claim} is ${shown(claimAt(claims, failed.claim))}${hint}`;
    const wanted = failed.values.map(shown).join(' or ');
    report.note(`rule ${index + 1}`, `does not match: it needs ${wanted}, and ${found}`);
  }
}

function explainGrant(report: Report, grant: Grant): void {
  if (grant.error !== undefined) {
    report.fail('user', grant.error);
    return;
  }
  const { user, rule } = grant;
  const { publish, subscribe, response } = user.permissions?.source ?? {};
  report.note('user', shown(user.name));
  report.note('account', user.account);
  report.note('publish', permissionText(publish, response ? 'only responses' : 'everything'));
  report.note('subscribe', permissionText(subscribe, 'everything'));
  report.note('connections', rule.allowedConnectionTypes?.join(', ') || 'all types');
}

function permissionText(permission: SubjectPermissionInput | undefined, unlisted: string): string {
  const { allow = [], deny = [] } = permission ?? {};
  if (deny.includes('>')) return 'nothing';
  const allowed = allow.map(shown).join(', ') || unlisted;
  return deny.length === 0 ? allowed : `${allowed}, except ${deny.map(shown).join(', ')}`;
}
