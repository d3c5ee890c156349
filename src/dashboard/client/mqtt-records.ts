/** What MQTT keeps in the streams of an account, in nats-server's form. Any client of the account may have written it. */
import type { Message } from './message.ts';

export const sessionsStream = '$MQTT_sess';
export const queuesStream = '$MQTT_msgs';
export const releasesStream = '$MQTT_out';
export const retainedStream = '$MQTT_rmsgs';
export const retainedPrefix = '$MQTT.rmsgs.';

export interface Device {
  id: string;
  /** Its session ends with its connection. */
  isClean: boolean;
  /** How long the session outlives its connection; 0: for ever. */
  expirySeconds: number;
  /** When its connection ended; 0: not noted. */
  leftMs: number;
  filters: { topic: string; qos: number }[];
  /** Of `queuesStream`. */
  consumers: string[];
}

type Members = Record<string, unknown>;

const filtersMax = 1000;

const membersOf = (value: unknown): Members =>
  typeof value === 'object' && value !== null ? (value as Members) : {};
const countOf = (value: unknown): number => (Number.isSafeInteger(value) ? Number(value) : 0);
const stringOf = (value: unknown): string => (typeof value === 'string' ? value : '');

/** The rules of `mqtt/wire/topic.ts`, backwards. */
export function topicOf(subject: string): string {
  return subject.replace(/\/\/|\/%(09|0A|0C|0D|20|2A|3E|7F)|[/.]/g, (found, hex?: string) => {
    if (hex !== undefined) return String.fromCharCode(Number.parseInt(hex, 16));
    return found === '//' ? '.' : found === '.' ? '/' : '';
  });
}

function filterOf({ subject, group, qos }: Members): Device['filters'][number] {
  const tokens = stringOf(subject).split('.');
  const wild = tokens.map((token) => (token === '*' ? '+' : token === '>' ? '#' : token));
  const share = stringOf(group) && `$share/${stringOf(group)}/`;
  return { topic: share + topicOf(wild.join('.')), qos: countOf(qos) };
}

/** Undefined: it is no record of a session. */
export function deviceOf({ data }: Pick<Message, 'data'>): Device | undefined {
  const record = parsed(new TextDecoder().decode(data));
  if (stringOf(record.id) === '') return undefined;
  const v5 = membersOf(record.v5);
  const plain = Object.entries(membersOf(record.subs)).map(([subject, qos]) => ({ subject, qos }));
  const special = Object.values(membersOf(v5.subs)).map(membersOf);
  // nats-server notes `a/#` a second time, as `a fwc`.
  const filters = [...plain.filter(({ subject }) => !subject.endsWith(' fwc')), ...special]
    .slice(0, filtersMax)
    .map(filterOf);
  const names = Object.values(membersOf(record.cons)).map((one) => membersOf(one).durable_name);
  return {
    id: stringOf(record.id),
    isClean: record.clean === true,
    expirySeconds: countOf(v5.expiry),
    leftMs: countOf(v5.left),
    filters: [...new Map(filters.map((filter) => [filter.topic, filter])).values()],
    consumers: [...new Set(names.map(stringOf))].filter((name) => /^[\w$]{1,64}$/.test(name)),
  };
}

function parsed(text: string): Members {
  try {
    return membersOf(JSON.parse(text));
  } catch {
    return {};
  }
}
