/** `tnatsd reload`: makes a server on this machine reload its configuration, and waits for the result. */
import { errorText } from '../../base/error-text.ts';
import { asksForHelp, parseCommandLine, timeoutFlag } from '../command-line.ts';
import { printable } from '../doctor-verdict.ts';
import { print } from '../print.ts';
import { machineProcesses, pidsOf, sendSignalCommand } from '../signal-command.ts';
import { awaitReport } from './await-report.ts';
import { failedPrefix, reloaded } from './reload-report.ts';

const exitCodes = { reloaded: 0, failed: 1, unknown: 2 } as const;

const usageOf = (program: string): string => `Usage: ${program} reload [options] [<pid>]

Makes a server on this machine reload its configuration and certificates, and waits for the result.

    <pid>               The process id of the server, or its pid file. Not needed if only one server runs
    --timeout <time>    How long to wait for the result (default: 30s)

Exit code: 0 reloaded, 1 the reload failed, 2 the result is unknown or the command is wrong.
`;

export async function reloadCommand(args: readonly string[], program: string): Promise<number> {
  if (asksForHelp(args)) {
    print(1, usageOf(program));
    return 0;
  }
  try {
    const line = parseCommandLine(args, { switches: [], valued: ['timeout'] });
    const timeoutMs = timeoutFlag(line);
    const pid = serverPid(line.words);
    const sendSignal = (): void => sendSignalCommand(`reload=${pid}`, machineProcesses);
    if (process.stderr.isTTY) print(2, `Waiting for process ${pid} to reload.\n`);
    const report = await awaitReport(pid, sendSignal, timeoutMs);
    if (report === reloaded) {
      print(1, `The server (process ${pid}) has reloaded its configuration.\n`);
      return exitCodes.reloaded;
    }
    const reason = printable(report.slice(failedPrefix.length));
    print(
      2,
      `${program}: the reload of process ${pid} failed, because ${reason}. The server's log has the details.\n`,
    );
    return exitCodes.failed;
  } catch (error) {
    print(2, `${program}: ${printable(errorText(error).trim().replaceAll('\n', ' '))}\n`);
    return exitCodes.unknown;
  }
}

function serverPid([given, ...more]: readonly string[]): number {
  if (process.platform === 'win32')
    throw new Error(
      'Windows has no signal for a reload: use "nats server config reload" with a user of the system account',
    );
  const advice = 'name one server by its process id or its pid file';
  if (more.length > 0 || given === '') throw new Error(advice);
  try {
    const pids = pidsOf(given ?? '', machineProcesses);
    if (pids.length === 1) return pids[0]!;
  } catch (error) {
    throw new Error(`${errorText(error)}; ${advice}`, { cause: error });
  }
  throw new Error(advice);
}
