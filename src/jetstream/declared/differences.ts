/** Where a stream or consumer is other than it is declared. What the declaration leaves out may be anything. */
import { isObject, objectOf } from '../../base/foreign-json.ts';
import { goJson } from '../../base/go-json.ts';
import { parseRfc3339 } from '../../base/rfc3339.ts';
import type { Definition } from '../../options/types.ts';

/** Infos leave these out. */
const absent: readonly unknown[] = [false, '', 'none', 'default'];
/** In these 0 means that there is no limit; in others it asks for the default, which may be anything. */
const limits = /^max_(age|msgs|bytes|msgs_per_subject|msg_size|consumers|deliver|batch|expires)$/;
const times = ['opt_start_time', 'pause_until'];

/** The fields, such as `max_age` and `metadata.owner`. `config` is that of an info, and may be anything. */
export function differencesOf(declared: Definition, config: unknown): string[] {
  return differences(JSON.parse(goJson(declared)), config, '');
}

function differences(declared: unknown, found: unknown, path: string): string[] {
  if (isObject(declared)) {
    return Object.entries(declared).flatMap(([key, value]) =>
      differences(value, objectOf(found)[key], path === '' ? key : `${path}.${key}`),
    );
  }
  if (!Array.isArray(declared)) return isSame(declared, found, path) ? [] : [path];
  const list: unknown[] = Array.isArray(found) ? found : [];
  const has = (item: unknown): boolean =>
    list.some((other) => differences(item, other, path).length === 0);
  const isAt = (item: unknown, at: number): boolean => item === list[at];
  return declared.length === list.length && declared.every(path === 'backoff' ? isAt : has)
    ? []
    : [path];
}

function isSame(declared: unknown, found: unknown, path: string): boolean {
  const isUnlimited = (value: unknown): boolean =>
    value === undefined || value === 0 || value === -1;
  if (limits.test(path) && isUnlimited(declared)) return isUnlimited(found);
  if (declared === found || declared === 0) return true;
  if (found === undefined) return absent.includes(declared) && !path.startsWith('metadata.');
  if (typeof declared !== 'string' || typeof found !== 'string') return false;
  return times.some((key) => path.endsWith(key)) && parseRfc3339(declared) === parseRfc3339(found);
}
