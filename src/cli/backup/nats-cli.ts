/** Runs the `nats` CLI, which holds the logins as contexts and defines the format of a backup. */
import { execFile } from 'node:child_process';
import { spanText } from '../../monitor/findings/wording.ts';
import type { Timer } from '../../platform/clock.ts';
import { nodeTimers } from '../../platform/node/node-timers.ts';

const outputBytesMax = 256 << 20;
/** These would replace the address or the login of every context. */
const overriding = /^NATS_(URL|USER|PASSWORD|TOKEN|CREDS|NKEY|JWT|SEED|CONTEXT)$/;
const signals = ['SIGINT', 'SIGTERM'] as const;

export interface TimeLimit {
  readonly ms: number;
  /** The time counts from when the CLI logs this, instead of from its start. */
  readonly from?: RegExp;
}

/** Resolves with the standard output. Rejects with the CLI's own error. */
export function runNats(args: readonly string[], limit?: TimeLimit): Promise<string> {
  const env = Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !overriding.test(name)),
  );
  return new Promise((resolve, reject) => {
    let timer: Timer | undefined;
    let reason: string | undefined;
    const options = { env, maxBuffer: outputBytesMax };
    const child = execFile('nats', args, options, (error, stdout, stderr) => {
      timer?.clear();
      for (const signal of signals) process.off(signal, passOn);
      if (error === null) resolve(stdout);
      else if (reason !== undefined) reject(new Error(reason));
      else if (error.code === 'ENOENT')
        reject(new Error('the nats CLI is not in the PATH: install version 0.5.1 or later'));
      else reject(new Error(lastLine(stderr) || lastLine(stdout) || error.message));
    });
    const end = (why: string): void => {
      reason ??= why;
      child.kill('SIGKILL');
    };
    const passOn = (signal: NodeJS.Signals): void => {
      end('the command was interrupted');
      process.kill(process.pid, signal);
    };
    let log = '';
    const onLog = (text: string): void => {
      log = log.slice(-1000) + text;
      const failure = failureIn(log);
      // A small backup succeeds without acknowledgements, and the server ends a large one.
      if (failure?.includes('$JS.SNAPSHOT.ACK')) reason ??= failure;
      else if (failure !== undefined) end(failure);
      if (limit === undefined || limit.from?.test(log) === false) return;
      timer ??= nodeTimers.after(limit.ms, () =>
        end(`there was no response within ${spanText(limit.ms)}`),
      );
    };
    for (const signal of signals) process.once(signal, passOn);
    child.stdout?.on('data', onLog);
    child.stderr?.on('data', onLog);
    child.stdin?.end();
    onLog('');
  });
}

/** The CLI only logs these failures, and keeps waiting for a response that cannot come. */
function failureIn(log: string): string | undefined {
  const [, verb, subject] = /Permissions Violation for (\w+) to "([^"]+)"/.exec(log) ?? [];
  if (subject !== undefined) {
    const needed = subject.replace(/^(\$JS\.SNAPSHOT\.\w+|_INBOX)\..*/, '$1.>');
    return `a permission is missing: allow the user to ${verb === 'Publish' ? 'publish' : 'subscribe'} to ${needed}`;
  }
  return /^[\d:/ ]*>>> Disconnected/m.test(log)
    ? 'the connection to the server was lost'
    : undefined;
}

function lastLine(output: string): string {
  const lines = output.trim().split('\n');
  const line = lines.find((one) => one.includes('error: ')) ?? lines.at(-1) ?? '';
  return line
    .replace(/^(nats: )?error: /, '')
    .replace(/context (canceled|deadline exceeded)/, 'the server did not respond in time');
}
