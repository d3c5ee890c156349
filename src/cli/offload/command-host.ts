/** What the `offload` commands take from the machine. */
import { emptyTls } from '../../options/default-options.ts';
import { nodePlatform } from '../../platform/node/node.ts';
import type { Platform } from '../../platform/platform.ts';
import { type Turns, workTurns } from '../../platform/work-turns.ts';
import type { S3Host } from '../../s3/s3-bucket.ts';
import type { S3Settings } from '../../s3/s3-settings.ts';
import { NodeHttpClient } from '../../transport/http/http-client.ts';
import { printable } from '../doctor-verdict.ts';
import { print } from '../print.ts';
import { ProgressLine } from '../progress-line.ts';

export interface CommandHost extends Platform, Pick<S3Host, 'http'> {
  readonly turns: Turns;
  /** It is aborted by the first SIGINT or SIGTERM. A second one ends the process. */
  readonly signal: AbortSignal;
  /** Prints a line of the result. */
  readonly say: (line: string) => void;
  readonly showProgress: (text: string) => void;
}

const stopSignals = ['SIGINT', 'SIGTERM'] as const;

export async function withCommandHost<Result>(
  { caFile }: S3Settings,
  work: (host: CommandHost) => Promise<Result>,
): Promise<Result> {
  const platform = nodePlatform();
  const http = new NodeHttpClient(caFile === '' ? undefined : { ...emptyTls(), caFile });
  const progress = new ProgressLine(platform.clock, process.stderr, (text) => print(2, text));
  const stopping = new AbortController();
  const interrupt = (): void => {
    for (const name of stopSignals) process.off(name, interrupt);
    stopping.abort();
  };
  for (const name of stopSignals) process.on(name, interrupt);
  try {
    return await work({
      ...platform,
      http,
      turns: workTurns(platform.scheduler),
      signal: stopping.signal,
      say(line) {
        progress.clear();
        print(1, `${printable(line)}\n`);
      },
      showProgress: (text) => progress.show(printable(text)),
    });
  } finally {
    // This also ends the requests that were made ahead.
    interrupt();
    progress.clear();
    http.close();
  }
}
