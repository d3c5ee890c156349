/**
 * Who may connect as a server: by the user and password of the block that configures the listener, or by the
 * certificate, when that decides (`verify_and_map`, `verify_cert_and_check_known_urls`). Without a password, a
 * certificate that only the CAs of the system vouch for must name a known server.
 */
import type { Answer, PasswordChecker } from '../auth/bcrypt-checker.ts';
import { equalSecrets, isBcrypt } from '../auth/password.ts';
import type { TlsState } from '../connection/connection.ts';
import type { OptionUrl, TlsOptions } from '../options/types.ts';

export interface PeerRules {
  readonly username: string;
  readonly password: string;
  readonly otherPasswords?: readonly string[];
  readonly tls: TlsOptions | undefined;
  /** Of the configured peers, for certificates that must fit one of them. */
  readonly urls: readonly OptionUrl[];
}

/** What CONNECT says. */
export interface PeerClaim {
  readonly user?: string;
  readonly pass?: string;
}

/** Answers later only when the password is hashed. Undefined: it was not compared, because too many logins are waiting. */
export function admitsPeer(
  rules: PeerRules,
  claim: PeerClaim,
  tls: TlsState | undefined,
  passwords: PasswordChecker,
): boolean | Promise<Answer> {
  if (rules.tls?.map || rules.tls?.checkKnownUrls) return fitsCertificate(rules, rules.tls, tls);
  if (isUnknownSite(rules, tls)) return false;
  if (rules.username === '') return true;
  const { user = '', pass = '' } = claim;
  if (!equalSecrets(rules.username, user)) return false;
  const accepted = [rules.password, ...(rules.otherPasswords ?? [])];
  if (accepted.some((one) => !isBcrypt(one) && equalSecrets(one, pass))) return true;
  const hashes = accepted.filter(isBcrypt);
  return hashes.length > 0 && anyAdmits(hashes, (hash) => passwords.compare(hash, pass));
}

export function isUnknownSite({ password, urls }: PeerRules, tls: TlsState | undefined): boolean {
  if (password !== '' || tls?.foreignSites === undefined) return false;
  return !tls.foreignSites.some((name) => urls.some((url) => fitsHost(name, url)));
}

/** Asks one after the other. The answer is undefined if none admits, and one was not compared. */
export async function anyAdmits<Item>(
  items: readonly Item[],
  ask: (item: Item) => Answer | Promise<Answer>,
): Promise<Answer> {
  let result: Answer = false;
  for (const item of items) {
    const answer = await ask(item);
    if (answer) return true;
    if (answer === undefined) result = undefined;
  }
  return result;
}

function fitsCertificate(
  { username, urls }: PeerRules,
  { map, checkKnownUrls }: TlsOptions,
  tls: TlsState | undefined,
): boolean {
  const identities = tls?.peerIdentities;
  if (identities === undefined) return false;
  const { emails, dnsNames, uris, subjectNames } = identities;
  if (checkKnownUrls && dnsNames.some((name) => urls.some((url) => fitsHost(name, url)))) {
    return true;
  }
  const names = [...emails, ...dnsNames, ...uris, ...subjectNames];
  return map && username !== '' && names.includes(username);
}

/** A `*` stands for the first label only (RFC 6125). */
function fitsHost(name: string, { hostname }: OptionUrl): boolean {
  const labels = name.toLowerCase().split('.');
  const host = hostname.toLowerCase().split('.');
  if (labels.length !== host.length) return false;
  return labels.every((label, i) => label === host[i] || (i === 0 && label === '*'));
}
