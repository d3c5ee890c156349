/** Finds claims by name or JSON pointer (RFC 6901), and compares them with the conditions of a rule. */
import type { Json } from '../../base/foreign-json.ts';
import type { ClaimCondition } from './oidc-options.ts';

/** These claims hold a list as one text with blanks. Entra ID calls its scopes `scp`. */
const wordLists = ['scope', 'scp'];

/** Undefined if the token does not have it. */
export function claimAt(claims: Json, name: string): unknown {
  const path = name.startsWith('/') ? name.slice(1).split('/').map(unescapeKey) : [name];
  return path.reduce<unknown>(memberOf, claims);
}

/** The pointer that a missing claim such as `realm_access.roles` stands for, if the token has something there. */
export function pointerMeantBy(claims: Json, name: string): string | undefined {
  if (claimAt(claims, name) !== undefined) return undefined;
  const path = name.replace(/^(?:\$\.|[./])/, '');
  return [`/${path}`, `/${path.replaceAll('.', '/')}`].find(
    (pointer) => claimAt(claims, pointer) !== undefined,
  );
}

const unescapeKey = (key: string): string => key.replaceAll('~1', '/').replaceAll('~0', '~');

function memberOf(value: unknown, key: string): unknown {
  if (typeof value !== 'object' || value === null) return undefined;
  return Object.prototype.propertyIsEnumerable.call(value, key) ? (value as Json)[key] : undefined;
}

/** A text, a whole number or a boolean as text. Undefined for anything else. */
export function claimText(value: unknown): string | undefined {
  if (typeof value === 'string') return value;
  return typeof value === 'boolean' || Number.isSafeInteger(value) ? String(value) : undefined;
}

/** The items of a list, or the single value. An item is undefined if it is missing or has no text form. */
export function claimValues(claims: Json, name: string): (string | undefined)[] {
  const value = claimAt(claims, name);
  if (typeof value === 'string' && wordLists.includes(name))
    return value.split(' ').filter((word) => word !== '');
  return Array.isArray(value) ? value.map(claimText) : [claimText(value)];
}

export function conditionHolds({ claim, values }: ClaimCondition, claims: Json): boolean {
  return claimValues(claims, claim).some(
    (found) => found !== undefined && values.some((wanted) => matches(wanted, found)),
  );
}

function matches(wanted: string, found: string): boolean {
  return wanted.endsWith('*') ? found.startsWith(wanted.slice(0, -1)) : found === wanted;
}
