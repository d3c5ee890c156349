/**
 * Zones as the engine's Intl knows them, for systems without zone files. Since a question to it costs microseconds, answers are
 * remembered: an offset that is the same at both ends of a week, or of a day, holds in between.
 */
import { isZoneAlias } from './zone-aliases.ts';
import type { ZoneRule } from './zone-rule.ts';

const daySeconds = 86_400;
/** No zone changes its offset twice within so long, or there and back. */
const spanSeconds = 7 * daySeconds;
const rememberedMax = 8192;

/** `name` undefined: the zone of this process. Undefined for what is no name of the tz database, to the letter. */
export function findIntlZone(name: string | undefined): ZoneRule | undefined {
  if (name === undefined) return new IntlZone(undefined);
  const known = Intl.supportedValuesOf('timeZone').includes(name) || isZoneAlias(name);
  try {
    // Intl also knows abbreviations such as PST, and takes names in any case.
    return known ? new IntlZone(name) : undefined;
  } catch {
    return undefined;
  }
}

class IntlZone implements ZoneRule {
  private readonly format: Intl.DateTimeFormat;
  /** Time → offset, asked of the engine. */
  private readonly asked = new Map<number, number>();

  constructor(name: string | undefined) {
    this.format = new Intl.DateTimeFormat('en-US', {
      ...(name === undefined ? {} : { timeZone: name }),
      timeZoneName: 'longOffset',
      hour: 'numeric',
    });
  }

  offsetAt(time: number): number {
    for (const span of [spanSeconds, daySeconds]) {
      const start = Math.floor(time / span) * span;
      const offset = this.remembered(start);
      if (this.remembered(start + span) === offset) return offset;
    }
    return this.ask(time);
  }

  private remembered(time: number): number {
    let offset = this.asked.get(time);
    if (offset === undefined) {
      if (this.asked.size >= rememberedMax) this.asked.clear();
      offset = this.ask(time);
      this.asked.set(time, offset);
    }
    return offset;
  }

  private ask(time: number): number {
    const match = offsetPattern.exec(this.format.format(time * 1000));
    if (match === null) return 0;
    const [, sign, hours, minutes, seconds] = match;
    const size = Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds ?? 0);
    return sign === '-' ? -size : size;
  }
}

const offsetPattern = /GMT([+-])(\d{2}):(\d{2})(?::(\d{2}))?/;
