import { isDeepStrictEqual } from 'node:util';
import type { Pieces } from '../../platform/work-turns.ts';
import { defaultOptions } from '../default-options.ts';
import { ReloadRefusedError } from '../option-errors.ts';
import { goFieldName, shownValue } from '../read/field-names.ts';
import type { ReloadRule } from '../rows/option-row.ts';
import { optionRows } from '../table.ts';
import type { Options } from '../types.ts';
import { partlyReloadable } from './reload-rules.ts';

/*
 * What a reload changes. Old and new options are compared field by field, in the order of nats-server's
 * structure; the row of the option says whether the change may be applied. The first one that may not
 * refuses the whole reload, with nats-server's text, and nothing is changed.
 */

/** One field that differs and may be applied while the server runs. */
export interface OptionChange {
  readonly field: keyof Options;
  /** nats-server's name of the field, for the log. */
  readonly name: string;
  readonly oldValue: unknown;
  readonly newValue: unknown;
}

/** Fields that no file sets, and what is derived: they never count as changed. */
const ignored = new Set<keyof Options>([
  'configFile',
  'configDigest',
  'portOrigins',
  'written',
  'checkConfig',
  'noLog',
  'noSigs',
  'disableShortFirstPing',
  'inConfig',
  'inCmdLine',
  'authBlockDefined',
  'routesStr',
  'tlsFlag',
  'tlsVerify',
  'tlsVerifyOptional',
  'tlsCert',
  'tlsKey',
  'tlsCaCert',
  'disableJetStreamBanner',
  'resolverPreloads',
]);

/** Fields that no row names, because several keys make them. */
const unlisted: Partial<Record<keyof Options, ReloadRule>> = {
  authCallout: 'refused',
  defaultPermissions: 'hot',
  proxyRequired: 'refused',
  resolverTls: 'hot',
  routes: 'hot',
  httpHost: 'refused',
  resolverPinnedAccounts: 'hot',
};

let rules: Map<keyof Options, ReloadRule> | undefined;

function ruleOf(field: keyof Options): ReloadRule {
  if (rules === undefined) {
    rules = new Map();
    for (const row of optionRows) {
      for (const one of row.fields ?? []) rules.set(one, mildest(rules.get(one), row.reload));
    }
  }
  return unlisted[field] ?? rules.get(field) ?? 'refused';
}

/** Where two keys set one field (`listen` and `port`), a partial rule knows best. */
function mildest(one: ReloadRule | undefined, other: ReloadRule): ReloadRule {
  return one === 'partly' || other === 'partly' ? 'partly' : other;
}

/**
 * The fields that changed, in a fixed order. Both options have their baseline set and are valid.
 * Throws ReloadRefusedError for the first change that may not be applied.
 */
export function* diffOptionsInPieces(
  oldOptions: Options,
  newOptions: Options,
): Pieces<OptionChange[]> {
  const changes: OptionChange[] = [];
  for (const field of Object.keys(defaultOptions()) as (keyof Options)[]) {
    if (ignored.has(field) || (yield* isEqual(oldOptions[field], newOptions[field]))) continue;
    const oldValue = yield* ordered(oldOptions[field]);
    const newValue = yield* ordered(newOptions[field]);
    if (yield* isEqual(oldValue, newValue)) continue;
    const name = goFieldName(field);
    const rule = ruleOf(field);
    if (rule === 'refused') refuse(field, oldValue, newValue);
    const reason = rule === 'partly' ? partlyReloadable(field, oldOptions, newOptions) : undefined;
    if (reason === 'unsupported') refuse(field, oldValue, newValue);
    if (reason !== undefined) throw new ReloadRefusedError(reason);
    changes.push({ field, name, oldValue, newValue });
  }
  return changes;
}

function refuse(field: keyof Options, oldValue: unknown, newValue: unknown): never {
  const name = goFieldName(field);
  throw new ReloadRefusedError(
    `config reload not supported for ${name}: old=${shownValue(field, oldValue)}, new=${shownValue(field, newValue)}`,
  );
}

const itemsPerPiece = 128;

function* isEqual(one: unknown, other: unknown): Pieces<boolean> {
  if (!Array.isArray(one) || !Array.isArray(other)) return isDeepStrictEqual(one, other);
  if (one.length !== other.length) return false;
  for (const [i, item] of one.entries()) {
    if (!isDeepStrictEqual(item, other[i])) return false;
    if ((i + 1) % itemsPerPiece === 0) yield;
  }
  return true;
}

/** Lists whose order means nothing, in a fixed order. */
function* ordered(value: unknown): Pieces<unknown> {
  if (!Array.isArray(value)) return value;
  if (value.length > itemsPerPiece) yield;
  return [...value].sort((a, b) => (sortKey(a) < sortKey(b) ? -1 : 1));
}

function sortKey(value: unknown): string {
  if (typeof value !== 'object' || value === null) return String(value);
  const named = value as { username?: string; nkey?: string; name?: string; href?: string };
  return named.username || named.nkey || named.name || named.href || '';
}
