/** `tnatsd offload check`: tries the bucket of the `offload` block. It needs no running server. */
import { errorText } from '../../base/error-text.ts';
import { emptyTls } from '../../options/default-options.ts';
import { nodePlatform } from '../../platform/node/node.ts';
import { workTurns } from '../../platform/work-turns.ts';
import type { S3Settings } from '../../s3/s3-settings.ts';
import { NodeHttpClient } from '../../transport/http/http-client.ts';
import { configPathOf, readOptions } from '../check-config.ts';
import { printable } from '../doctor-verdict.ts';
import { print } from '../print.ts';
import { BucketCheck } from './bucket-check.ts';

const exitCodes = { works: 0, failed: 1, misused: 2 };
const stopSignals = ['SIGINT', 'SIGTERM'] as const;

const usageOf = (program: string): string => `Usage: ${program} offload check -c <file>

    -c, --config <file>    The configuration file with the offload block

Writes, reads, lists and deletes a small object in the bucket, and explains what fails.
Exit code: 0 the bucket works, 1 the check failed, 2 invalid command or configuration.
`;

export async function offloadCommand(args: readonly string[], program: string): Promise<number> {
  if (args.some((arg) => /^--?h(elp)?$/.test(arg))) {
    print(1, usageOf(program));
    return 0;
  }
  const path = configPathOf(args);
  if (path === undefined) {
    print(2, usageOf(program));
    return exitCodes.misused;
  }
  let settings: S3Settings | undefined;
  try {
    settings = readOptions(path).jetstream.offload;
    if (settings === undefined) throw new Error(`${path} has no offload block inside jetstream`);
  } catch (error) {
    print(2, `${program}: ${errorText(error).trimEnd()}\n`);
    return exitCodes.misused;
  }
  return (await runCheck(settings)) ? exitCodes.works : exitCodes.failed;
}

/** The first signal lets the check delete its object. A second one ends the process. */
async function runCheck(settings: S3Settings): Promise<boolean> {
  const { caFile } = settings;
  const http = new NodeHttpClient(caFile === '' ? undefined : { ...emptyTls(), caFile });
  const { clock, timers, random, scheduler } = nodePlatform();
  const host = { http, clock, timers, random, turns: workTurns(scheduler) };
  const check = new BucketCheck(settings, host, (line) => print(1, `${printable(line)}\n`));
  const stopListening = (): void => {
    for (const name of stopSignals) process.off(name, interrupt);
  };
  const interrupt = (): void => {
    stopListening();
    check.interrupt();
  };
  for (const name of stopSignals) process.on(name, interrupt);
  try {
    return await check.run();
  } finally {
    stopListening();
    http.close();
  }
}
