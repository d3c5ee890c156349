/** What the doctor makes of the documents of /findings. They come from the network, and have names that users chose. */
import { unicodeEscape } from '../base/escapes.ts';
import {
  countOf,
  isObject,
  isTexts,
  type Json,
  listOf,
  parseObject,
  textOf,
} from '../base/foreign-json.ts';

const statuses = ['ok', 'warning', 'critical'] as const;
type Status = (typeof statuses)[number];

const findingFields = [
  'kind',
  'severity',
  'server',
  'account',
  'stream',
  'consumer',
  'cause',
  'remedy',
] as const;
type ToldFinding = Record<(typeof findingFields)[number], string> & { commands?: string[] };

export interface Verdict {
  status: Status;
  /** The names of servers. */
  examined: string[];
  unasked: string[];
  findings: ToldFinding[];
  /** Findings that a server has counted and not listed. */
  unlisted: number;
}

export interface Checkup extends Verdict {
  nowMs: number;
  /** NaN: nothing is suspected. */
  suspectedSinceMs: number;
  /** NaN: the check was made for this request. */
  reusedFromMs: number;
}

/** Undefined: it is no such document. */
export function decodeCheckup(json: string): Checkup | undefined {
  const document = parseObject(json) ?? {};
  const status = statuses.find((one) => one === document.status);
  if (status === undefined || !Array.isArray(document.findings)) return undefined;
  const servers = listOf(document.servers).filter(isObject);
  const named = (wanted: string): string[] =>
    servers.filter(({ state }) => state === wanted).map(({ name }) => textOf(name));
  const findings = document.findings.filter(isObject).map(decodeFinding);
  return {
    status,
    examined: named('examined'),
    unasked: named('unasked'),
    findings,
    unlisted: Math.max(0, countOf(document.total) - findings.length),
    nowMs: Date.parse(textOf(document.now)),
    suspectedSinceMs: Date.parse(textOf(document.suspected_since)),
    reusedFromMs: Date.parse(textOf(document.reused_from)),
  };
}

function decodeFinding(sent: Json): ToldFinding {
  const texts = findingFields.map((name) => [name, textOf(sent[name])]);
  const found = Object.fromEntries(texts) as ToldFinding;
  if (isTexts(sent.commands)) found.commands = sent.commands;
  return found;
}

/** What several servers have found is told once. Their sentences differ in their numbers, which move. */
export function joinCheckups(checkups: readonly Checkup[]): Verdict {
  const examined = new Set(checkups.flatMap((one) => one.examined));
  const unasked = new Set(checkups.flatMap((one) => one.unasked));
  const findings: ToldFinding[] = [];
  const told = new Set<string>();
  for (const checkup of checkups) {
    findings.push(...checkup.findings.filter((one) => !told.has(keyOf(one))));
    for (const one of checkup.findings) told.add(keyOf(one));
  }
  return {
    status: statuses[Math.max(...checkups.map(({ status }) => statuses.indexOf(status)))]!,
    examined: [...examined].sort(),
    unasked: [...unasked].filter((name) => !examined.has(name)).sort(),
    findings,
    unlisted: Math.max(...checkups.map(({ unlisted }) => unlisted)),
  };
}

const keyOf = ({ kind, server, account, stream, consumer, cause }: ToldFinding): string =>
  JSON.stringify([kind, server, account, stream, consumer, cause.replace(/ \d[\d,.]*/g, '')]);

/** What would move the cursor, begin a line or turn the direction of writing is spelled out, as JSON does. */
export function printable(text: string): string {
  return text.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, (char) =>
    char.split('').map(unicodeEscape).join(''),
  );
}

export function verdictText({ examined, unasked, findings, unlisted }: Verdict): string {
  const lines = findings.flatMap(({ severity, cause, remedy, commands = [] }) => [
    `${severity.toUpperCase().padEnd(9)} ${cause}`,
    `${' '.repeat(9)} ${remedy}`,
    ...commands.map((command) => `${' '.repeat(11)} ${command}`),
  ]);
  if (unlisted > 0) lines.push(`${unlisted} more findings are not listed.`);
  const total = findings.length + unlisted;
  const counted = `${total === 0 ? 'No' : total} finding${total === 1 ? '' : 's'}`;
  lines.push(`${counted} on ${examined.join(', ')}.`);
  if (unasked.length > 0)
    lines.push(
      `Servers not checked: ${unasked.join(', ')}. Add their addresses, or set monitor_cluster: true.`,
    );
  return lines.map((line) => `${printable(line)}\n`).join('');
}
