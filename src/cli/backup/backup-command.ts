/** `tnatsd backup`: saves, verifies and restores the streams of several accounts. */
import { resolve } from 'node:path';
import { errorText } from '../../base/error-text.ts';
import { asksForHelp, type CommandLine, durationFlag, parseCommandLine } from '../command-line.ts';
import { printable } from '../doctor-verdict.ts';
import { print } from '../print.ts';
import { createBackup } from './create-backup.ts';
import { restoreBackup } from './restore-backup.ts';
import { verifyBackup } from './verify-backup.ts';

/** Resolves with its errors. */
type Job = () => Promise<string[]>;

const usageOf = (
  program: string,
): string => `Usage: ${program} backup create [options] <dir> <context>...
       ${program} backup verify [options] <dir>
       ${program} backup restore [options] <dir> <context>...

Each <context> is a context of the nats CLI, which must be installed. Name one for each account,
and for each JetStream domain in which the account has streams.
    --timeout <time>     How long to wait for each response of a server (default: 30s)

create saves all streams of these accounts in a new folder of <dir>, and validates them.
    --system <context>   Fail if an account with streams has no context; needs the system account
    --keep <count>       Delete older backups, so that this many complete ones remain
    --include-offloaded  Also save the messages of offloaded streams, which downloads all of them

verify and restore take one backup, or the newest complete backup in <dir>.
    --max-age <time>     verify: fail if the backup is older than this, such as 26h
    --skip-existing      restore: leave the streams that exist as they are, and only compare them
    --partial            restore: leave out the accounts that have no context, and offloaded streams
                         that were not restored from their bucket
    --replicas <count>   restore: give every stream and durable consumer this many replicas

Exit code: 0 success, 1 failure, 2 the command is wrong.
`;

const say = (line: string): void => print(1, `${printable(line)}\n`);

export async function backupCommand(args: readonly string[], program: string): Promise<number> {
  if (asksForHelp(args)) {
    print(1, usageOf(program));
    return 0;
  }
  let job: Job;
  try {
    job = jobOf(args);
  } catch (error) {
    print(2, `${program}: ${printable(errorText(error))}\n\n${usageOf(program)}`);
    return 2;
  }
  const errors = await job().catch((error: unknown) => [errorText(error)]);
  for (const error of errors) print(2, `${program}: ${printable(error)}\n`);
  return errors.length === 0 ? 0 : 1;
}

function jobOf([verb, ...args]: readonly string[]): Job {
  if (verb === 'create') return createJob(args);
  if (verb === 'verify') return verifyJob(args);
  if (verb === 'restore') return restoreJob(args);
  throw new Error('backup needs one of the commands create, verify and restore');
}

function createJob(args: readonly string[]): Job {
  const line = parseCommandLine(args, {
    switches: ['include-offloaded'],
    valued: ['system', 'keep', 'timeout'],
  });
  const [directory, contexts] = pathAndContexts(line);
  const [system, keep] = [line.flags.get('system'), countFlag(line, 'keep')];
  const timeoutMs = timeoutFlag(line);
  const includesOffloaded = line.flags.has('include-offloaded');
  return () =>
    createBackup({ directory, contexts, system, keep, includesOffloaded, timeoutMs }, say);
}

function verifyJob(args: readonly string[]): Job {
  const line = parseCommandLine(args, { switches: [], valued: ['max-age'] });
  const [path, ...others] = line.words;
  if (!path || others.length > 0) throw new Error('name one directory');
  const ageMsMax = durationFlag(line, 'max-age');
  return () => verifyBackup(resolve(path), ageMsMax, say);
}

function restoreJob(args: readonly string[]): Job {
  const switches = ['skip-existing', 'partial'];
  const line = parseCommandLine(args, { switches, valued: ['replicas', 'timeout'] });
  const [path, contexts] = pathAndContexts(line);
  const [skipsExisting, isPartial] = [line.flags.has('skip-existing'), line.flags.has('partial')];
  const replicas = countFlag(line, 'replicas');
  const timeoutMs = timeoutFlag(line);
  return () =>
    restoreBackup({ path, contexts, skipsExisting, isPartial, replicas, timeoutMs }, say);
}

function pathAndContexts({ words: [path, ...contexts] }: CommandLine): [string, string[]] {
  if (!path || contexts.length === 0 || contexts.includes(''))
    throw new Error('name a directory, and a context of the nats CLI for each account');
  return [resolve(path), contexts];
}

function timeoutFlag(line: CommandLine): number {
  const ms = durationFlag(line, 'timeout') ?? 30_000;
  if (ms < 1000 || ms > 3_600_000) throw new Error('--timeout takes a time from 1s to 1h');
  return ms;
}

function countFlag({ flags }: CommandLine, name: string): number | undefined {
  const text = flags.get(name);
  if (text === undefined) return undefined;
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text);
  throw new Error(`--${name} takes a whole number of at least 1, not "${text}"`);
}
