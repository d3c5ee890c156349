/**
 * Zones as Temporal knows them, for systems without zone files. Since a question to it costs microseconds, answers are
 * remembered: an offset that is the same at both ends of a week, or of a day, holds in between.
 */
import type { ZoneRule } from './zone-rule.ts';

const daySeconds = 86_400;
/** No zone changes its offset twice within so long, or there and back. */
const spanSeconds = 7 * daySeconds;
const rememberedMax = 8192;

/** It does without Temporal, which the builds of some distributions lack. These know no zone by name. */
const localZone: ZoneRule = {
  offsetAt: (time) => 0 - new Date(time * 1000).getTimezoneOffset() * 60,
};

/** `name` undefined: the zone of this process. Undefined for what is no name of the tz database, to the letter. */
export function findEngineZone(name: string | undefined): ZoneRule | undefined {
  if (name === undefined) return localZone;
  try {
    // Temporal also takes offsets such as +02:00, and names in any case.
    const isExact = new Temporal.ZonedDateTime(0n, name).timeZoneId === name && /^\w/.test(name);
    return isExact ? new EngineZone(name) : undefined;
  } catch {
    return undefined;
  }
}

class EngineZone implements ZoneRule {
  private readonly name: string;
  /** Time → offset, asked of the engine. */
  private readonly asked = new Map<number, number>();

  constructor(name: string) {
    this.name = name;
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
    if (this.asked.size >= rememberedMax) this.asked.clear();
    return this.asked.getOrInsertComputed(time, () => this.ask(time));
  }

  private ask(time: number): number {
    const instant = Temporal.Instant.fromEpochMilliseconds(Math.floor(time) * 1000);
    return instant.toZonedDateTimeISO(this.name).offsetNanoseconds / 1e9;
  }
}
