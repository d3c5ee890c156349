/** `tnatsd backup`: saves, verifies and restores the streams of several accounts. */
import { resolve } from 'node:path';
import {
  type CommandLine,
  countFlag,
  durationFlag,
  parseCommandLine,
  timeoutFlag,
} from '../command-line.ts';
import { type Job, runJob, say } from '../terminal.ts';
import { createBackup } from './create-backup.ts';
import { withLogins } from './open-logins.ts';
import { restoreBackup } from './restore-backup.ts';
import { verifyBackup } from './verify-backup.ts';

const usageOf = (
  program: string,
): string => `Usage: ${program} backup create [options] <dir> <context>...
       ${program} backup verify [options] <dir>
       ${program} backup restore [options] <dir> <context>...

Each <context> is the name of a context of the nats CLI, the path of a context file, or a URL. Name
one for each account, and for each JetStream domain in which the account has streams.
    --timeout <time>     How long to wait for each response of a server (default: 30s)

create saves all streams of these accounts in a new folder of <dir>, and validates them.
    --system <context>   Fail if an account with streams has no context; needs the system account
    --keep <count>       Delete older backups, so that this many complete ones remain
    --include-offloaded  Also save the messages of offloaded streams, which downloads all of them

verify and restore take one backup, or the newest complete backup in <dir>.
    --max-age <time>     verify: fail if the backup is older than this, such as 26h
    --skip-existing      restore: only compare the streams that exist and have had messages
    --partial            restore: leave out the accounts that have no context, and offloaded streams
                         that were not restored from their bucket
    --replicas <count>   restore: give every stream and durable consumer this many replicas

Exit code: 0 success, 1 failure, 2 the command is wrong.
`;

export function backupCommand(args: readonly string[], program: string): Promise<number> {
  return runJob(args, program, usageOf(program), jobOf);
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
    withLogins({ contexts, timeoutMs }, (logins) =>
      createBackup({ directory, system, keep, includesOffloaded }, logins),
    );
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
    withLogins({ contexts, timeoutMs }, (logins) =>
      restoreBackup({ path, skipsExisting, isPartial, replicas }, logins),
    );
}

function pathAndContexts({ words: [path, ...contexts] }: CommandLine): [string, string[]] {
  if (!path || contexts.length === 0 || contexts.includes(''))
    throw new Error('name a directory, and a context of the nats CLI for each account');
  return [resolve(path), contexts];
}
