/** Gets the keys of a provider once: from a file, from a URL, or by OpenID Connect discovery. */
import { errorText } from '../../base/error-text.ts';
import { parseObject, textOf } from '../../base/foreign-json.ts';
import { goQuote } from '../../base/go-quote.ts';
import type { HttpClient } from '../../platform/http-client.ts';
import { decodeJwks } from './jwks.ts';
import { KeySet } from './key-set.ts';
import { type KeySource, keyUrlError } from './oidc-options.ts';
import { anyTenant } from './tenants.ts';

export const fetchLimits = { timeoutMs: 5000, bytesMax: 1024 * 1024 };

export interface KeyIo {
  readFile(path: string): Promise<Buffer>;
  /** With an empty `caFile`, the client trusts the authorities of the system. */
  openHttp(caFile: string): Promise<HttpClient>;
}

type Get = (url: string) => Promise<string>;

/** Reads all files anew, because Kubernetes replaces them. Rejects with an error that is fit for the log. */
export async function fetchKeys(source: KeySource, io: KeyIo): Promise<KeySet> {
  const { jwksFile, jwksUrl, tokenFile, caFile } = source;
  if (jwksFile !== '') return keySetOf(jwksFile, String(await io.readFile(jwksFile)));
  const headers: Record<string, string> = { accept: 'application/json, application/jwk-set+json' };
  if (tokenFile !== '')
    headers.authorization = `Bearer ${String(await io.readFile(tokenFile)).trim()}`;
  const http = await io.openHttp(caFile);
  const get: Get = async (url) => {
    const options = { headers, sameOrigin: true, usesProxy: true };
    const { status, body } = await http.get(url, fetchLimits, options);
    if (status !== 200) throw new Error(`${url} responded with status ${status}`);
    return body.toString();
  };
  try {
    const url = jwksUrl || (await discover(source.issuer, get));
    return keySetOf(url, await get(url));
  } finally {
    http.close();
  }
}

/** Resolves with the URL of the keys. */
async function discover(issuer: string, get: Get): Promise<string> {
  // Entra ID describes the issuer of all tenants under the name `common`.
  const base = issuer.replaceAll(anyTenant, 'common').replace(/\/$/, '');
  const url = `${base}/.well-known/openid-configuration`;
  const document = parseObject(await get(url));
  if (document === undefined) throw new Error(`${url} is not a JSON object`);
  if (document.issuer !== issuer)
    throw new Error(
      `${url} reports a different issuer: ${goQuote(textOf(document.issuer).slice(0, 200))}`,
    );
  const keysUrl = textOf(document.jwks_uri);
  const error = keyUrlError(keysUrl);
  if (error !== undefined) throw new Error(`the jwks_uri of ${url} ${error}`);
  const { protocol, href } = new URL(keysUrl);
  // A remote provider must not direct the server to a plain port of its own machine.
  if (protocol === 'http:' && new URL(issuer).protocol === 'https:')
    throw new Error(`the jwks_uri of ${url} must be an https URL`);
  return href;
}

function keySetOf(place: string, text: string): KeySet {
  try {
    return new KeySet(decodeJwks(text));
  } catch (error) {
    throw new Error(`${place}: ${errorText(error)}`, { cause: error });
  }
}
