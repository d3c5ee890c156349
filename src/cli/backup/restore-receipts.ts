/**
 * A file in the backup lists the streams into which it was restored, each with the time at which that stream was created. When a restored
 * work queue has done all saved jobs, nothing else tells it from one that never had them. A mark in the stream's own configuration
 * would make the servers refuse an application that creates the stream at each start.
 */
import { appendFile, readFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { errorText } from '../../base/error-text.ts';
import { type Json, parseObject } from '../../base/foreign-json.ts';
import { labelOf } from '../client/named-stream.ts';
import { say } from '../terminal.ts';
import type { Target } from './restored-stream.ts';

const outcomes = ['restored', 'appended'] as const;
export type Outcome = (typeof outcomes)[number];

/** No folder of an account begins with a dot. */
const fileName = '.restores';

export class Receipts {
  private readonly backup: string;
  private readonly lines: ReadonlySet<string>;
  private isWritable = true;

  private constructor(backup: string, text: string) {
    this.backup = backup;
    this.lines = new Set(text.split('\n'));
  }

  /** Without the file, streams are judged by their messages alone. */
  static async read(backup: string): Promise<Receipts> {
    return new Receipts(backup, await readFile(join(backup, fileName), 'utf8').catch(() => ''));
  }

  /** `info` is that of the stream. */
  find(target: Target, info: Json): Outcome | undefined {
    return outcomes.find((outcome) => this.lines.has(this.lineOf(target, info, outcome)));
  }

  /** Whether the stream with this label and time of creation was made by a restore. */
  hasRestored(label: string, created: string): boolean {
    return [...this.lines].some((line) => {
      const receipt = parseObject(line);
      return (
        receipt?.outcome === 'restored' && receipt.stream === label && receipt.created === created
      );
    });
  }

  async add(target: Target, outcome: Outcome): Promise<void> {
    const info = await target.login.streamInfo(target.stream);
    if (info === undefined || !this.isWritable) return;
    const line = `${this.lineOf(target, info, outcome)}\n`;
    await appendFile(join(this.backup, fileName), line).catch((error: unknown) => {
      this.isWritable = false;
      say(
        `Note: the backup cannot record this restore (${errorText(error)}). A repetition will recognize a stream only while it has saved messages.`,
      );
    });
  }

  private lineOf(target: Target, { created }: Json, outcome: Outcome): string {
    const folder = relative(this.backup, target.folder);
    return JSON.stringify({ folder, outcome, stream: labelOf(target), created });
  }
}
