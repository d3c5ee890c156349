/**
 * A declaration with a revision updates its stream or consumer once. The revision is stored in the metadata, and only a
 * higher one replaces it, so servers with different files all end at the highest.
 */
import { isObject, type Json, objectOf, textOf } from '../../base/foreign-json.ts';
import type { Definition } from '../../options/types.ts';
import type { Declaration } from './declaration.ts';

/** Outside the prefix `tnatsd.`, under which a server refuses keys that it does not know. */
export const revisionKey = '_tnatsd.revision';

/** Of the configuration in an info; 0: it has none. */
export function revisionOf(config: Json): number {
  const text = textOf(objectOf(config.metadata)[revisionKey]);
  return /^\d{1,16}$/.test(text) ? Number(text) : 0;
}

/** What is created. */
export function withRevision({ config, revision }: Declaration): Definition {
  if (revision === 0) return config;
  const metadata = new Map(config.metadata as Map<string, string> | undefined);
  return { ...config, metadata: metadata.set(revisionKey, String(revision)) };
}

/** The whole configuration for an update: what the declaration leaves out stays as it is in `found`. */
export function updatedConfig(one: Declaration, found: Json): Json {
  const { config } = one;
  const kept = { ...found };
  // The API would refuse these beside what is declared, or prefer them to it.
  if ('filter_subject' in config) delete kept.filter_subjects;
  if ('filter_subjects' in config) delete kept.filter_subject;
  const maxAge = Number(config.max_age ?? 0);
  if (maxAge > 0 && maxAge < Number(kept.duplicate_window)) delete kept.duplicate_window;
  return merged(kept, withRevision(one));
}

function merged(found: Json, declared: object): Json {
  const entries: [string, unknown][] =
    declared instanceof Map ? [...declared] : Object.entries(declared);
  const changed = entries.map(([key, value]) => [
    key,
    isObject(value) ? merged(objectOf(found[key]), value) : value,
  ]);
  return Object.fromEntries([...Object.entries(found), ...changed]);
}
