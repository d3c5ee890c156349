/** Lines of syslog, as Go's log/syslog and the journal of systemd want them. */
import type { LogLevel } from './log-format.ts';

export const severityOf: Record<LogLevel, number> = {
  FTL: 2,
  ERR: 3,
  WRN: 4,
  INF: 5,
  TRC: 5,
  DBG: 7,
};
/** The facility of servers, in the bits above the severity. */
export const daemonFacility = 3 << 3;

const months = 'Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec'.split(' ');

function clockText(d: Date): string {
  return [d.getHours(), d.getMinutes(), d.getSeconds()]
    .map((n) => String(n).padStart(2, '0'))
    .join(':');
}

/** Go's time.Stamp. */
export function goStamp(d: Date): string {
  return `${months[d.getMonth()]} ${String(d.getDate()).padStart(2, ' ')} ${clockText(d)}`;
}

/** Go's time.RFC3339, local zone. */
export function goRfc3339(d: Date): string {
  const minutes = -d.getTimezoneOffset();
  const pad = (n: number) => String(n).padStart(2, '0');
  const absolute = Math.abs(minutes);
  const zone =
    minutes === 0
      ? 'Z'
      : `${minutes < 0 ? '-' : '+'}${pad(Math.floor(absolute / 60))}:${pad(absolute % 60)}`;
  return `${d.getFullYear()}-${pad(d.getMonth() + 1)}-${pad(d.getDate())}T${clockText(d)}${zone}`;
}

export interface SyslogIdentity {
  readonly tag: string;
  readonly pid: number;
  readonly hostname: string;
  nowMs(): number;
}

/** A line as the collector at the other end wants it. */
export type Encode = (level: LogLevel, text: string) => string;

export function encodeLocal(id: SyslogIdentity, facility: number): Encode {
  return (level, text) =>
    `<${facility | severityOf[level]}>${goStamp(new Date(id.nowMs()))} ${id.tag}[${id.pid}]: ${text}\n`;
}

export function encodeRemote(id: SyslogIdentity): Encode {
  return (level, text) =>
    `<${severityOf[level]}>${goRfc3339(new Date(id.nowMs()))} ${id.hostname} ${id.tag}[${id.pid}]: ${text}\n`;
}

export const encodeJournal: Encode = (level, text) => `<${severityOf[level]}>${text}\n`;
