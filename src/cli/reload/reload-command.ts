/** `tnatsd reload`: makes a server on this machine reload its configuration, and waits for the result. */
import { errorText } from '../../base/error-text.ts';
import { type CommandLine, timeoutFlag } from '../command-line.ts';
import { printable } from '../doctor-verdict.ts';
import { print } from '../print.ts';
import { machineProcesses, pidsOf, sendSignalCommand } from '../signal-command.ts';
import { awaitReport } from './await-report.ts';
import { failedPrefix, reloaded } from './reload-report.ts';

const exitCodes = { reloaded: 0, failed: 1, unknown: 2 } as const;

export async function reloadCommand(line: CommandLine, program: string): Promise<number> {
  const timeoutMs = timeoutFlag(line);
  try {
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
