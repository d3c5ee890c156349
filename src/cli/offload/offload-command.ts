/** `tnatsd offload`: what an operator does with the bucket of the `offload` block. It needs no running server. */

import { errorText } from '../../base/error-text.ts';
import type { OffloadOptions, Options } from '../../options/types.ts';
import { readOptions } from '../check-config.ts';
import { asksForHelp, type CommandLine, parseCommandLine } from '../command-line.ts';
import { printable } from '../doctor-verdict.ts';
import { print } from '../print.ts';
import { restoreCommand } from '../restore/restore-command.ts';
import { BucketCheck } from './bucket-check.ts';
import { type CommandHost, withCommandHost } from './command-host.ts';
import { discardHistory } from './discard-history.ts';
import { listStreams } from './list-streams.ts';
import { streamOfHistory } from './restore/find-history.ts';
import {
  bucketFlags,
  bucketFlagsUsage,
  bucketTimeoutFlag,
  checkedId,
  restoreRequestOf,
} from './restore/restore-flags.ts';
import { restoreFromBucket } from './restore/restore-from-bucket.ts';
import { SourceBucket } from './source-bucket.ts';

/** Resolves with whether it has succeeded, or with the arguments with which `tnatsd restore` goes on. */
type Job = (
  host: CommandHost,
  settings: OffloadOptions,
  options: Options,
) => Promise<boolean | string[]>;

const exitCodes = { works: 0, failed: 1, misused: 2 };

const usageOf = (program: string): string => `Usage: ${program} offload check -c <file>
       ${program} offload list -c <file>
       ${program} offload restore -c <file> [options] <id>
       ${program} offload discard -c <file> [--yes] [--force] <id>

    -c, --config <file>     The configuration file with the offload block
    --timeout <time>        How long to keep trying while the bucket fails (default: 1m)

check writes, reads, lists and deletes a small object in the bucket, and explains what fails.

list shows each history of each stream in the bucket, with its id and the server that used it last.

restore copies a stream from the bucket into the store of a stopped server. The copy gets objects of
its own, and the old ones are only read. Repeat the command to continue an interrupted restore.
    --context <context>     Restore into the running server or its cluster, as "${program} restore --bucket"
    --account <name>        Restore into this account instead of the original one
${bucketFlagsUsage}

discard deletes an old history from the bucket, except for the objects that a later one needs.
    --yes                   Delete it. Without this flag, the command only says what it would do
    --force                 Do so even if a server has used it lately, or no history has replaced it

Exit code: 0 success, 1 failure, 2 invalid command or configuration.
`;

export async function offloadCommand(args: readonly string[], program: string): Promise<number> {
  const fail = (text: string, code: number): number => {
    print(2, `${program}: ${text.trimEnd()}\n`);
    return code;
  };
  if (asksForHelp(args)) {
    print(1, usageOf(program));
    return 0;
  }
  let [job, path]: [Job?, string?] = [];
  try {
    [job, path] = jobOf(args);
  } catch (error) {
    print(2, `${usageOf(program)}\n`);
    return fail(printable(errorText(error)), exitCodes.misused);
  }
  let options: Options;
  try {
    options = readOptions(path);
  } catch (error) {
    return fail(errorText(error), exitCodes.misused);
  }
  for (const slip of options.slips ?? []) print(2, `${program}: warning: ${printable(slip)}\n`);
  const settings = options.jetstream.offload;
  if (settings === undefined)
    return fail(`${path} has no offload block inside jetstream`, exitCodes.misused);
  return withCommandHost(settings, (host) => job(host, settings, options)).then(
    (result) => {
      if (Array.isArray(result)) return restoreCommand(result, program);
      return result ? exitCodes.works : exitCodes.failed;
    },
    (error: unknown) =>
      fail(errorText(error).split('\n').map(printable).join('\n'), exitCodes.failed),
  );
}

/** Returns the job, and the path of the configuration file. */
function jobOf([verb, ...args]: readonly string[]): [Job, string] {
  if (verb !== 'check' && verb !== 'list' && verb !== 'restore' && verb !== 'discard')
    throw new Error('offload needs one of the commands check, list, restore and discard');
  const { switches, valued, words, parse } = verbs[verb];
  const line = parseCommandLine(args, { switches, valued: ['c', 'config', ...valued] });
  const path = line.flags.get('c') ?? line.flags.get('config');
  if (path === undefined) throw new Error('specify the configuration file with -c <file>');
  if (line.words.length !== words)
    throw new Error(`offload ${verb} takes ${words === 0 ? 'no arguments' : 'one id'}`);
  return [parse(line), path];
}

const verbs = {
  check: { switches: [], valued: [], words: 0, parse: checkJob },
  list: { switches: [], valued: ['timeout'], words: 0, parse: listJob },
  restore: {
    switches: bucketFlags.switches,
    valued: ['timeout', 'account', 'context', ...bucketFlags.valued],
    words: 1,
    parse: restoreJob,
  },
  discard: { switches: ['yes', 'force'], valued: ['timeout'], words: 1, parse: discardJob },
} as const;

function checkJob(): Job {
  return (host, settings) => {
    const check = new BucketCheck(settings, host, host.say);
    host.signal.addEventListener('abort', () => check.interrupt());
    return check.run();
  };
}

function listJob(line: CommandLine): Job {
  const timeoutMs = bucketTimeoutFlag(line);
  return (host, settings) => listStreams(new SourceBucket(settings, host, timeoutMs), host);
}

function discardJob(line: CommandLine): Job {
  const { flags } = line;
  const request = {
    id: checkedId(line.words[0]),
    isConfirmed: flags.has('yes'),
    isForced: flags.has('force'),
    timeoutMs: bucketTimeoutFlag(line),
  };
  return (host, settings) => discardHistory(host, settings, request);
}

function restoreJob(line: CommandLine): Job {
  const request = restoreRequestOf(line, checkedId(line.words[0]));
  if (line.flags.has('context')) {
    if (request.account !== undefined)
      throw new Error('the context decides the account, so leave --account out');
    const flags = [...line.flags].map(([name, value]) => `--${name}${value && `=${value}`}`);
    return async (host, settings) => {
      const bucket = new SourceBucket(settings, host, request.timeoutMs);
      return [
        await streamOfHistory(bucket, request.id),
        '--bucket',
        `--id=${request.id}`,
        ...flags,
      ];
    };
  }
  return async (host, settings, options) => {
    await restoreFromBucket({ host, settings, options, request });
    return true;
  };
}
