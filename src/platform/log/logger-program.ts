/**
 * The machine's syslog through the `logger` program, fed line by line: for sockets that Node cannot speak to.
 *
 * That of util-linux takes lines with a priority in front. Others, of busybox, macOS and BSD, have one priority for all they read, and end at an option
 * that they do not know: there each severity gets a process of its own. Whichever ends is started again with the next line.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { performance } from '../node/real-time.ts';
import { type LogLevel, oneLine } from './log-format.ts';
import type { LogOutput } from './log-sink.ts';
import { daemonFacility, type SyslogIdentity, severityOf } from './syslog-lines.ts';

/** The most bytes that wait for a slow program. Further lines are dropped. */
const waitingBytesMax = 1024 * 1024;
/** A program that ends at once is not started for every line. */
const restartMs = 1000;
const helpTimeoutMs = 5000;

/** By severity: names that every `logger` knows. */
const priorities: Readonly<Record<number, string>> = {
  2: 'daemon.crit',
  3: 'daemon.err',
  4: 'daemon.warning',
  5: 'daemon.notice',
  7: 'daemon.debug',
};

interface Running {
  child: ChildProcess | undefined;
  startedMs: number;
}

class LoggerProgram implements LogOutput {
  private readonly id: SyslogIdentity;
  private readonly takesPriorities: boolean;
  /** The running programs by severity. One serves all if it accepts priorities. */
  private readonly running = new Map<number, Running>();

  constructor(id: SyslogIdentity, takesPriorities: boolean) {
    this.id = id;
    this.takesPriorities = takesPriorities;
  }

  write(level: LogLevel, message: string): void {
    const severity = severityOf[level];
    const text = `${oneLine(message)}\n`;
    if (this.takesPriorities) this.send(0, `<${daemonFacility | severity}>${text}`);
    else this.send(severity, text);
  }

  private send(severity: number, line: string): void {
    const stdin = this.childFor(severity)?.stdin;
    if (stdin?.writable && stdin.writableLength <= waitingBytesMax) stdin.write(line);
  }

  private childFor(severity: number): ChildProcess | undefined {
    const known = this.running.get(severity);
    const nowMs = performance.now();
    if (known?.child !== undefined || (known && nowMs - known.startedMs < restartMs)) {
      return known.child;
    }
    const { tag, pid } = this.id;
    const child = start(
      severity === 0
        ? ['--prio-prefix', '-p', 'daemon.notice', '-t', tag, `--id=${pid}`]
        : ['-p', priorities[severity]!, '-t', `${tag}[${pid}]`],
    );
    const running: Running = { child, startedMs: nowMs };
    const end = (): void => void (running.child = undefined);
    child.on('error', end).on('exit', end);
    this.running.set(severity, running);
    return child;
  }

  /** Pipes take a line at once, and the program logs what it has read even after this process exits. */
  flush(): void {}

  close(): void {
    for (const { child } of this.running.values()) child?.stdin?.end();
  }
}

/** `detached`, so that an interrupt in a terminal does not end the log before the server. */
function start(args: string[]): ChildProcess {
  const child = spawn('logger', args, { stdio: ['pipe', 'ignore', 'ignore'], detached: true });
  child.unref();
  child.stdin?.on('error', () => {});
  return child;
}

/** Rejects when there is no such program. */
export async function openLoggerProgram(id: SyslogIdentity): Promise<LogOutput> {
  const help = await helpText();
  return new LoggerProgram(id, help.includes('--prio-prefix') && help.includes('--id'));
}

function helpText(): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = spawn('logger', ['--help'], {
      stdio: ['ignore', 'pipe', 'ignore'],
      timeout: helpTimeoutMs,
    });
    let text = '';
    child.stdout.on('data', (chunk: Buffer) => {
      text += chunk.toString('latin1');
    });
    child.on('error', reject).on('close', () => resolve(text));
  });
}
