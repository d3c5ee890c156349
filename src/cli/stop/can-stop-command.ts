/** `tnatsd can-stop`: says whether a server can stop without taking the majority from a stream or consumer. */
import { setTimeout as pause } from 'node:timers/promises';
import { errorText } from '../../base/error-text.ts';
import { NodeHttpClient } from '../../transport/http/http-client.ts';
import { type CommandLine, durationFlag, UsageError } from '../command-line.ts';
import { printable } from '../doctor-verdict.ts';
import { print } from '../print.ts';
import { fetchMachineVerdict, fetchVerdict, type ReportedVerdict } from './fetch-verdict.ts';
import { addressOfConfig, addressOfUrl, type MonitorAddress } from './monitor-address.ts';
import { verdictLines } from './verdict-lines.ts';

const exitCodes = { safe: 0, unsafe: 1, unknown: 2 } as const;
const askAgainMs = 1000;

export async function canStopCommand(line: CommandLine, program: string): Promise<number> {
  const waitMs = durationFlag(line, 'wait') ?? 0;
  const file = line.flags.get('config');
  if (line.words.length !== (file === undefined ? 1 : 0))
    throw new UsageError('name one server, by its URL or with -c');
  try {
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
