/** `tnatsd can-stop`: says whether a server can stop without taking the majority from a stream or consumer. */
import { setTimeout as pause } from 'node:timers/promises';
import { errorText } from '../../base/error-text.ts';
import { NodeHttpClient } from '../../transport/http/http-client.ts';
import { asksForHelp, durationFlag, parseCommandLine } from '../command-line.ts';
import { printable } from '../doctor-verdict.ts';
import { print } from '../print.ts';
import { fetchMachineVerdict, fetchVerdict, type ReportedVerdict } from './fetch-verdict.ts';
import { addressOfConfig, addressOfUrl, type MonitorAddress } from './monitor-address.ts';
import { verdictLines } from './verdict-lines.ts';

const exitCodes = { safe: 0, unsafe: 1, unknown: 2 } as const;
const askAgainMs = 1000;

const usageOf = (program: string): string => `Usage: ${program} can-stop [options] <url>
       ${program} can-stop [options] -c <file>

Checks that every stream and consumer keeps its majority if this server stops. It stops nothing.
After a safe result, the checks of other servers count this one as stopped for a minute.

    <url>            The monitoring port of the server, such as http://127.0.0.1:8222
    -c <file>        Find that port in the configuration file of a server on this machine
    --machine        Check a stop of all servers with the same value of unique_tag
    --wait <time>    Repeat the check until it is safe, for at most this time, such as 5m
    --json           Print the result as JSON

Exit code: 0 safe, 1 not safe, 2 the server could not be queried or the command is wrong.
`;

export async function canStopCommand(args: readonly string[], program: string): Promise<number> {
  if (asksForHelp(args)) {
    print(1, usageOf(program));
    return 0;
  }
  try {
    const line = parseCommandLine(args, {
      switches: ['json', 'machine'],
      valued: ['c', 'config', 'wait'],
    });
    const waitMs = durationFlag(line, 'wait') ?? 0;
    const file = line.flags.get('c') ?? line.flags.get('config');
    if (line.words.length !== (file === undefined ? 1 : 0))
      throw new Error(`name one server, by its URL or with -c; see "${program} can-stop --help"`);
    const address = file === undefined ? addressOfUrl(line.words[0]!) : addressOfConfig(file);
    const ask = line.flags.has('machine') ? fetchMachineVerdict : fetchVerdict;
    const verdict = await waitUntilSafe(ask, address, waitMs);
    const lines = line.flags.has('json') ? [JSON.stringify(verdict)] : verdictLines(verdict);
    print(1, `${lines.map(printable).join('\n')}\n`);
    return verdict.safe ? exitCodes.safe : exitCodes.unsafe;
  } catch (error) {
    print(2, `${program}: ${printable(errorText(error))}\n`);
    return exitCodes.unknown;
  }
}

/** An error ends the wait: systemd also runs this command for a server that has already exited. */
async function waitUntilSafe(
  ask: typeof fetchVerdict,
  address: MonitorAddress,
  waitMs: number,
): Promise<ReportedVerdict> {
  const endMs = performance.now() + waitMs;
  const client = new NodeHttpClient(address.tls);
  try {
    let verdict = await ask(client, address.base);
    if (!verdict.safe && waitMs > 0)
      print(2, `It is not safe to stop yet. Waiting for up to ${waitMs / 1000} s.\n`);
    while (!verdict.safe && performance.now() < endMs) {
      await pause(Math.max(0, Math.min(askAgainMs, endMs - performance.now())));
      verdict = await ask(client, address.base);
    }
    return verdict;
  } finally {
    client.close();
  }
}
