import { goQuote } from '../../base/go-quote.ts';
import { loginProblem, withoutLogin } from '../../base/url-login.ts';
import { redactUrl, type UrlError } from '../read/go-url.ts';
import type { RemoteLeafOptions } from '../types.ts';

/* How messages name a remote of leaf nodes and its proxy. Alone in its file, because every start checks remotes. */

/** What tells two remotes apart; `redacted` hides secrets. */
export function remoteName(remote: RemoteLeafOptions, redacted: boolean): string {
  const { urls, localAccount, credentials, nkey } = remote;
  const shown = urls.map((url) => goQuote(redacted ? redactUrl(url) : url.href));
  const seed = redacted ? '[REDACTED]' : nkey;
  let extra = '';
  if (credentials !== '') extra = `, credentials=${goQuote(credentials)}`;
  else if (nkey !== '') extra = `, nkey=${goQuote(seed)}`;
  return `urls=[${shown.join(' ')}], account=${goQuote(localAccount || '$G')}${extra}`;
}

/** Why the URL of a proxy cannot be read, without its password. */
export function invalidProxyUrl(url: string, error: UrlError): string {
  return `invalid proxy URL: parse ${goQuote(withoutLogin(url))}: ${loginProblem(url) ?? error.message}`;
}
