/** `tnatsd doctor`: the findings of one or more servers, for the terminal and for scripts. */

import { setTimeout as pause } from 'node:timers/promises';
import { errorText } from '../base/error-text.ts';
import { NodeHttpClient } from '../transport/http/http-client.ts';
import { type CommandLine, expectWords } from './command-line.ts';
import {
  type Checkup,
  decodeCheckup,
  joinCheckups,
  printable,
  verdictText,
} from './doctor-verdict.ts';
import { monitorUrl } from './monitor-url.ts';
import { print } from './print.ts';

/** As plugins of Nagios have them. */
const exitCodes = { ok: 0, warning: 1, critical: 2, unknown: 3 } as const;

const limits = { timeoutMs: 20_000, bytesMax: 16 << 20 };
const askAgainMs = 1200;
/** The server decides within ten seconds. */
const askAgainMax = 12;

export async function doctorCommand(line: CommandLine, program: string): Promise<number> {
  expectWords(line, 'some', 'the monitoring port of at least one server');
  const { flags, words: urls } = line;
  const client = new NodeHttpClient(undefined);
  const results = await Promise.allSettled(urls.map((url) => examine(client, url)));
  client.close();
  const checkups: Checkup[] = [];
  for (const result of results) {
    if (result.status === 'fulfilled') checkups.push(result.value);
    else print(2, `${program}: ${printable(errorText(result.reason))}\n`);
  }
  if (checkups.length === 0) return exitCodes.unknown;
  const verdict = joinCheckups(checkups);
  const json = () => `${printable(JSON.stringify(verdict))}\n`;
  print(1, flags.has('json') ? json() : verdictText(verdict));
  const isPartial = checkups.length < urls.length && verdict.status === 'ok';
  return exitCodes[isPartial ? 'unknown' : verdict.status];
}

/** Asks again while the server's check is older than the first request, or what it suspected then is neither a finding nor gone. */
async function examine(client: NodeHttpClient, given: string): Promise<Checkup> {
  const url = monitorUrl(given, 'findings').href;
  const first = await fetchCheckup(client, url);
  let last = first;
  const isOpen = (): boolean =>
    last.reusedFromMs <= first.nowMs || last.suspectedSinceMs <= first.nowMs;
  for (let i = 0; i < askAgainMax && isOpen(); i++) {
    await pause(askAgainMs);
    last = await fetchCheckup(client, url);
  }
  return last;
}

async function fetchCheckup(client: NodeHttpClient, url: string): Promise<Checkup> {
  const { host, pathname } = new URL(url);
  const { status, statusText, body } = await client.get(url, limits).catch((error: Error) => {
    // Node 26 reports a hang-up if the greeting of a client port arrives before the request has left.
    if (!/Parse Error|socket hang up/.test(error.message)) throw error;
    throw new Error(`${host} does not speak HTTP: use the monitoring port, such as 8222`);
  });
  const checkup = status === 200 ? decodeCheckup(body.toString()) : undefined;
  if (checkup !== undefined) return checkup;
  throw new Error(
    `${host}${pathname} did not return a list of findings (${statusText}): is it the monitoring port of a tnatsd server?`,
  );
}
