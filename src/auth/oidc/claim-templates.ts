/**
 * `{{claim(x)}}` and `{{claim-hex(x)}}` in the permissions of a rule. Users can often choose the value of a claim, so
 * a value must never make a permission wider than its author meant: it fills a part of one subject token and no more.
 *
 * As in jwt/templates.ts, an entry with an unusable value is left out of an allow list and is an error in a deny list.
 * An allow list that ends up empty denies everything.
 */
import type { Json } from '../../base/foreign-json.ts';
import { goQuote } from '../../base/go-quote.ts';
import { expansionsMax } from '../jwt/templates.ts';
import type { PermissionsInput, SubjectPermissionInput } from '../permissions.ts';
import { claimValues } from './claims.ts';

const template = /\{\{claim(-hex)?\(([^(){}]+)\)\}\}/g;
const plainToken = /^[^.*>\s\p{Cc}\p{Cs}]+$/u;
/** Halves of surrogate pairs all have the same UTF-8 encoding. */
const wellFormed = /^\P{Cs}+$/u;
/** At the start of a subject, these would reach `$JS`, `$SYS`, `_INBOX` and the like. */
const reservedStart = /^[$_]/;

/** The permissions cannot be made for these claims. The message quotes only the configuration. */
export class TemplateError extends Error {}

/** True if the entry has double braces that are not a template. */
export function hasBrokenTemplate(entry: string): boolean {
  return /\{\{|\}\}/.test(entry.replace(template, 'x'));
}

/** Throws TemplateError. */
export function expandClaims(permissions: PermissionsInput, claims: Json): PermissionsInput {
  const { publish, subscribe, response } = permissions;
  return {
    // With `allow_responses`, an empty allow list already allows nothing but responses.
    publish: publish && expandPermission(publish, claims, response === undefined),
    subscribe: subscribe && expandPermission(subscribe, claims, true),
    response,
  };
}

function expandPermission(
  given: SubjectPermissionInput,
  claims: Json,
  emptyAllowsAll: boolean,
): SubjectPermissionInput {
  const allow = given.allow && expandList(given.allow, claims, false);
  const deny = given.deny && expandList(given.deny, claims, true);
  const isEmptied = allow?.length === 0 && given.allow?.length !== 0;
  return { allow, deny: isEmptied && emptyAllowsAll ? ['>'] : deny };
}

function expandList(entries: readonly string[], claims: Json, isDeny: boolean): string[] {
  const expanded: string[] = [];
  for (const entry of entries) {
    const values = templateValues(entry, claims, isDeny);
    const count = [...values.values()].reduce((product, { length }) => product * length, 1);
    if (count === 0) continue;
    if (values.size > 0 && expanded.length + count > expansionsMax)
      throw new TemplateError(`${goQuote(entry)} expands to more than ${expansionsMax} subjects`);
    // All templates are replaced in one pass, so a value that looks like a template stays as it is.
    for (const chosen of combinations(values))
      expanded.push(entry.replace(template, (source) => chosen.get(source)!));
  }
  return expanded;
}

/** The usable values of each template in the entry, by the text of the template. */
function templateValues(entry: string, claims: Json, isDeny: boolean): Map<string, string[]> {
  const values = new Map<string, string[]>();
  for (const [source, hex, name = ''] of entry.matchAll(template)) {
    const encode = hex === undefined ? asPlainToken : asHex;
    const found = claimValues(claims, name).map((value) => encode(value ?? ''));
    const mayBeReserved = isDeny || !entry.startsWith(source);
    const usable = found.filter((one) => one !== '' && (mayBeReserved || !reservedStart.test(one)));
    if (isDeny && usable.length < found.length) {
      const claim = `the claim ${goQuote(name)} is missing or cannot be part of a subject`;
      throw new TemplateError(`${claim}, and the denied subject ${goQuote(entry)} needs it`);
    }
    values.set(source, usable);
  }
  return values;
}

/** Both return an empty text for a value that they cannot use. */
const asPlainToken = (value: string): string => (plainToken.test(value) ? value : '');
const asHex = (value: string): string =>
  wellFormed.test(value) ? Buffer.from(value).toString('hex') : '';

function combinations(values: Map<string, string[]>): Map<string, string>[] {
  let all = [new Map<string, string>()];
  for (const [source, choices] of values)
    all = all.flatMap((chosen) => choices.map((value) => new Map(chosen).set(source, value)));
  return all;
}
