/** `tnatsd offload`: what an operator does with the bucket of the `offload` block. It needs no running server. */

import { errorText } from '../../base/error-text.ts';
import type { OffloadOptions, Options } from '../../options/types.ts';
import { readOptions } from '../check-config.ts';
import { type CommandLine, configFlag, expectWords } from '../command-line.ts';
import { printable } from '../doctor-verdict.ts';
import { print } from '../print.ts';
import { BucketCheck } from './bucket-check.ts';
import { type CommandHost, withCommandHost } from './command-host.ts';
import { discardHistory } from './discard-history.ts';
import { listStreams } from './list-streams.ts';
import { bucketTimeoutFlag, checkedId, restoreRequestOf } from './restore/restore-flags.ts';
import { restoreFromBucket } from './restore/restore-from-bucket.ts';
import { SourceBucket } from './source-bucket.ts';

/** Resolves with whether it has succeeded. */
type Job = (host: CommandHost, settings: OffloadOptions, options: Options) => Promise<boolean>;

const exitCodes = { works: 0, failed: 1, misused: 2 };

export async function offloadCommand(line: CommandLine, program: string): Promise<number> {
  const fail = (text: string, code: number): number => {
    print(2, `${program}: ${text.trimEnd()}\n`);
    return code;
  };
  const path = configFlag(line);
  const job = jobOf(line);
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
    (hasSucceeded) => (hasSucceeded ? exitCodes.works : exitCodes.failed),
    (error: unknown) =>
      fail(errorText(error).split('\n').map(printable).join('\n'), exitCodes.failed),
  );
}

function jobOf(line: CommandLine): Job {
  if (line.verb === 'check' || line.verb === 'list') {
    expectWords(line, 0);
    return line.verb === 'check' ? checkJob() : listJob(line);
  }
  expectWords(line, 1, 'one id');
  return line.verb === 'restore' ? restoreJob(line) : discardJob(line);
}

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
  return async (host, settings, options) => {
    await restoreFromBucket({ host, settings, options, request });
    return true;
  };
}
