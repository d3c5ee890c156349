/**
 * Time zones as Go finds them (time.LoadLocation): by the zone files of the system, so that a name is known to the letter or not at
 * all, and local time is what /etc/localtime holds, be it a link or a file. Node's own idea of local time is the name behind
 * that link, and UTC where there is no link. Systems without zone files have those of Node.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { findEngineZone } from './engine-zone.ts';
import { readZoneFile } from './zone-file.ts';
import type { ZoneRule } from './zone-rule.ts';

export type TimeZone = ZoneRule;

/** What the search takes from the machine. */
export interface ZoneSources {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly folders: readonly string[];
  readonly localtime: string;
}

const zonesMax = 256;
const utc: TimeZone = { offsetAt: () => 0 };

export class TimeZones {
  private readonly sources: ZoneSources;
  /** Also names of none: they come from clients. */
  private readonly found = new Map<string, TimeZone | undefined>();

  constructor(sources: ZoneSources) {
    this.sources = sources;
  }

  /** `Local` is the zone of this machine. Undefined for what is no name of a zone; offsets such as `+02:00` are none. */
  find(name: string): TimeZone | undefined {
    if (this.found.has(name)) return this.found.get(name);
    const zone = name === 'Local' ? this.readLocal() : this.read(name);
    if (this.found.size >= zonesMax) this.found.clear();
    this.found.set(name, zone);
    return zone;
  }

  private read(name: string): TimeZone | undefined {
    if (name === 'UTC') return utc;
    if (name === '' || name.includes('..') || /^[/\\]/.test(name)) return undefined;
    const { env, folders } = this.sources;
    const places = env.ZONEINFO ? [env.ZONEINFO, ...folders] : folders;
    for (const folder of places) {
      const zone = readZone(join(folder, name));
      if (zone !== undefined) return zone;
    }
    return places.some((folder) => existsSync(folder)) ? undefined : findEngineZone(name);
  }

  /** As TZ says: a name or a path, behind a colon or not; nothing is UTC. */
  private readLocal(): TimeZone {
    const { env, localtime } = this.sources;
    if (env.TZ === undefined) return readZone(localtime) ?? (findEngineZone(undefined) as TimeZone);
    const name = env.TZ.replace(/^:/, '');
    if (name === '') return utc;
    const zone = name.startsWith('/') ? readZone(name) : this.read(name);
    return zone ?? (findEngineZone(undefined) as TimeZone);
  }
}

function readZone(path: string): TimeZone | undefined {
  try {
    return readZoneFile(readFileSync(path));
  } catch {
    return undefined;
  }
}

const zones = new TimeZones({
  env: process.env,
  folders: [
    '/usr/share/zoneinfo',
    '/usr/share/lib/zoneinfo',
    '/usr/lib/locale/TZ',
    '/etc/zoneinfo',
  ],
  localtime: '/etc/localtime',
});

/** A zone of this machine; see `TimeZones.find`. */
export function findTimeZone(name: string): TimeZone | undefined {
  return zones.find(name);
}
