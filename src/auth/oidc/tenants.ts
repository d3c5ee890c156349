/**
 * Entra ID has an issuer for each tenant, and signs for all tenants with one key set. It writes `{tenantid}` in an
 * issuer that stands for all of them, and so does the configuration.
 */
import type { OidcProvider } from './oidc-options.ts';

export const anyTenant = '{tenantid}';

const tenantInPath = /\/([\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12})(?:\/|$)/;

/** The UUID in the path of an issuer, if there is one. */
export const tenantOf = (issuer: string): string | undefined => tenantInPath.exec(issuer)?.[1];

export const hasManyTenants = (issuer: string): boolean => issuer.includes(anyTenant);

/** The provider that decides about tokens with this `iss`. A block for one tenant comes before a block for all. */
export function providerOf(
  providers: readonly OidcProvider[],
  iss: string,
): OidcProvider | undefined {
  const exact = providers.find(({ issuer }) => issuer === iss);
  const tenant = exact === undefined ? tenantOf(iss) : undefined;
  if (tenant === undefined) return exact;
  return providers.find(({ issuer }) => issuer.replaceAll(anyTenant, tenant) === iss);
}

/**
 * Whether a key with this `issuer` member may sign a token with this `iss`. It is enough that the tenants are the same,
 * because the issuer of a tenant has another host name in version 1 tokens.
 */
export function signsFor(keyIssuer: unknown, iss: string): boolean {
  if (typeof keyIssuer !== 'string' || keyIssuer === iss) return true;
  const tenant = tenantOf(iss);
  if (tenant === undefined) return false;
  return tenantOf(keyIssuer.toLowerCase().replaceAll(anyTenant, tenant)) === tenant;
}
