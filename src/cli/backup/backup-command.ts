/** `tnatsd backup`: saves, verifies and restores the streams of several accounts. */

import { resolve } from 'node:path';
import { serverTimeoutOf } from '../client/login.ts';
import { type CommandLine, countFlag, durationFlag, UsageError } from '../command-line.ts';
import { type Job, runJob, say } from '../terminal.ts';
import { createBackup } from './create-backup.ts';
import { withLogins } from './open-logins.ts';
import { restoreBackup } from './restore-backup.ts';
import { verifyBackup } from './verify-backup.ts';

export function backupCommand(line: CommandLine, program: string): Promise<number> {
  const jobOf = { create: createJob, verify: verifyJob }[line.verb] ?? restoreJob;
  return runJob(program, jobOf(line));
}

function createJob(line: CommandLine): Job {
  const [directory, contexts] = pathAndContexts(line);
  const [system, keep] = [line.flags.get('system'), countFlag(line, 'keep')];
  const timeoutMs = serverTimeoutOf(line);
  const includesOffloaded = line.flags.has('include-offloaded');
  return () =>
    withLogins({ contexts, timeoutMs }, (logins) =>
      createBackup({ directory, system, keep, includesOffloaded }, logins),
    );
}

function verifyJob(line: CommandLine): Job {
  const [path, ...others] = line.words;
  if (!path || others.length > 0) throw new UsageError('name one directory');
  const ageMsMax = durationFlag(line, 'max-age');
  return () => verifyBackup(resolve(path), ageMsMax, say);
}

function restoreJob(line: CommandLine): Job {
  const [path, contexts] = pathAndContexts(line);
  const { flags } = line;
  if (flags.has('append') && flags.has('skip-existing'))
    throw new UsageError('use either --append or --skip-existing');
  const otherwise = flags.has('skip-existing') ? 'compare' : 'refuse';
  const [ifUsed, isPartial] = [
    flags.has('append') ? 'append' : otherwise,
    flags.has('partial'),
  ] as const;
  const replicas = countFlag(line, 'replicas');
  const timeoutMs = serverTimeoutOf(line);
  return () =>
    withLogins({ contexts, timeoutMs }, (logins) =>
      restoreBackup({ path, ifUsed, isPartial, replicas }, logins),
    );
}

/** An empty context stands for the selected one. */
function pathAndContexts({ words: [path, ...contexts] }: CommandLine): [string, string[]] {
  if (!path || contexts.includes(''))
    throw new UsageError('name a directory, and a context of the nats CLI for each account');
  return [resolve(path), contexts.length > 0 ? contexts : ['']];
}
