import { isDeepStrictEqual } from 'node:util';
import { isBcrypt } from '../../auth/password.ts';
import { tryGoUrl, UrlError } from '../../options/read/go-url.ts';
import type { Options, OptionUrl } from '../../options/types.ts';
import type { OwnLogin } from '../peer-claims.ts';

/** Undefined for what leads nowhere. */
export function readRouteUrl(text: string): OptionUrl | undefined {
  const url = tryGoUrl(text);
  return url instanceof UrlError || url.hostname === '' || url.port === '' ? undefined : url;
}

const withoutPassword = (url: OptionUrl): OptionUrl => ({ ...url, href: '', password: '' });

/** A new password does not make another route. */
export const isSameRoute = (one: OptionUrl | undefined, other: OptionUrl): boolean =>
  one !== undefined && isDeepStrictEqual(withoutPassword(one), withoutPassword(other));

/** The present credentials for a URL, which may be older than the last reload. It is a listed one, or that of a discovered server. */
export function routeLogin(url: OptionUrl, { routes, cluster }: Options): OwnLogin {
  const ofUser = routes.filter(({ user }) => user === url.user);
  const listed = ofUser.filter((one) => isSameRoute(one, url));
  const known = listed.length > 0 ? listed : ofUser;
  if (url.user === undefined || known.some(({ password }) => password === url.password)) return url;
  if (listed[0] !== undefined) return listed[0];
  const isUsable = cluster.username !== '' && !isBcrypt(cluster.password);
  return isUsable ? { user: cluster.username, password: cluster.password } : (ofUser[0] ?? url);
}
