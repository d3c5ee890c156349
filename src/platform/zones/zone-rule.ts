/**
 * What a zone does behind the last change that its file lists: the TZ string of POSIX at its end (RFC 9636, 3.3), such as
 * `CET-1CEST,M3.5.0,M10.5.0/3`. Read as Go reads it.
 */
export interface ZoneRule {
  /** Seconds east of Greenwich at a time in seconds since 1970. */
  offsetAt(time: number): number;
}

const daySeconds = 86_400;
const name = '(?:[A-Za-z]{3,}|<[^>]*>)';
const hours = '[+-]?\\d{1,3}(?::\\d{1,2}){0,2}';
const whole = new RegExp(`^${name}(${hours})(?:${name}(${hours})?(?:[,;]([^,]+),([^,]+))?)?$`);
const changeForm = new RegExp(`^(?:J(\\d+)|(\\d+)|M(\\d+)\\.(\\d)\\.(\\d))(?:/(${hours}))?$`);

/** Undefined for what is none. */
export function readZoneRule(text: string): ZoneRule | undefined {
  const match = whole.exec(text);
  if (match === null) return undefined;
  const [, standardText = '', summerText, from = 'M3.2.0', to = 'M11.1.0'] = match;
  // The text says what makes Greenwich time of local time.
  const standard = 0 - seconds(standardText);
  // Behind the name of summer time, something or nothing says when it is.
  if (!new RegExp(`^${name}${hours}${name}`).test(text)) return { offsetAt: () => standard };
  const summer = summerText === undefined ? standard + 3600 : 0 - seconds(summerText);
  const [begins, ends] = [readChange(from), readChange(to)];
  if (begins === undefined || ends === undefined) return undefined;
  return {
    offsetAt(time) {
      const year = new Date(time * 1000).getUTCFullYear();
      const begin = begins(year) - standard;
      const end = ends(year) - summer;
      // South of the equator summer time ends first.
      const isSummer = begin <= end ? time >= begin && time < end : time >= begin || time < end;
      return isSummer ? summer : standard;
    },
  };
}

function seconds(text: string): number {
  const [hour = 0, minute = 0, second = 0] = text.replace(/^[+-]/, '').split(':').map(Number);
  const size = hour * 3600 + minute * 60 + second;
  return text.startsWith('-') ? -size : size;
}

/** When it happens in a year, by the clock before it, as if that were UTC. */
function readChange(text: string): ((year: number) => number) | undefined {
  const match = changeForm.exec(text);
  if (match === null) return undefined;
  const [, julian, zeroBased, month, week, weekday, at = '2'] = match;
  const time = seconds(at);
  const startOf = (year: number, monthIndex = 0) => Date.UTC(year, monthIndex, 1) / 1000;
  if (zeroBased !== undefined)
    return (year) => startOf(year) + Number(zeroBased) * daySeconds + time;
  if (julian !== undefined) {
    // It never counts the 29th of February.
    const day = Number(julian);
    return (year) => {
      const leap = day >= 60 && new Date(Date.UTC(year, 1, 29)).getUTCMonth() === 1 ? 1 : 0;
      return startOf(year) + (day - 1 + leap) * daySeconds + time;
    };
  }
  return (year) => {
    const first = startOf(year, Number(month) - 1);
    const days = (startOf(year, Number(month)) - first) / daySeconds;
    const firstWeekday = new Date(first * 1000).getUTCDay();
    let day = (Number(weekday) - firstWeekday + 7) % 7;
    for (let i = 1; i < Number(week) && day + 7 < days; i++) day += 7;
    return first + day * daySeconds + time;
  };
}
