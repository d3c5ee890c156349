/**
 * A file in the backup lists the streams into which it was restored, each with the time at which that stream was created. When a restored
 * work queue has done all saved jobs, nothing else tells it from one that never had them. If the file cannot be written, each replica
 * of the stream keeps the receipt in its folder. A mark in the stream's own configuration would make a nats-server refuse an
 * application that creates the stream at each start.
 */
import { createHash } from 'node:crypto';
import { appendFile, readFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { type Json, parseObject } from '../../base/foreign-json.ts';
import { keepersOf, labelOf, receiptsIn, surveyServers } from '../client/named-stream.ts';
import { say } from '../terminal.ts';
import type { Target } from './restored-stream.ts';
import { readDescription } from './saved-contents.ts';

export type Outcome = 'restored' | 'appended';
/** Only MQTT queues are `refused`. Devices then create consumers under the saved names, so that the stream looks restored. */
export type Receipt = Outcome | 'refused';

/** The first one that is found counts. */
const outcomes: readonly Receipt[] = ['restored', 'appended', 'refused'];

/** No folder of an account begins with a dot. */
const fileName = '.restores';

export class Receipts {
  /** Undefined: the backup is a temporary one. */
  private readonly backup: string | undefined;
  private readonly lines: ReadonlySet<string>;
  private hasWarned = false;

  constructor(backup?: string, text = '') {
    this.backup = backup;
    this.lines = new Set(text.split('\n'));
  }

  static async read(backup: string): Promise<Receipts> {
    return new Receipts(backup, await readFile(join(backup, fileName), 'utf8').catch(() => ''));
  }

  /** `info` is that of the stream. */
  find(target: Target, info: Json): Receipt | undefined {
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

  async add(target: Target, outcome: Receipt): Promise<void> {
    const info = await target.login.streamInfo(target.stream);
    if (info === undefined || (await this.write(this.lineOf(target, info, outcome)))) return;
    const receipt = await receiptOf(target, info, outcome);
    const servers = await keepersOf(target);
    const { responses } = await surveyServers(target, servers, 'keep_receipt', receipt);
    if (responses.length > 0 || this.hasWarned) return;
    this.hasWarned = true;
    say(
      'Note: neither the backup nor the servers can record this restore. A repetition will recognize a stream only while it has saved messages.',
    );
  }

  private async write(line: string): Promise<boolean> {
    if (this.backup === undefined) return false;
    return appendFile(join(this.backup, fileName), `${line}\n`).then(
      () => true,
      () => false,
    );
  }

  private lineOf(target: Target, { created }: Json, outcome: Receipt): string {
    const folder = relative(this.backup ?? '', target.folder);
    return JSON.stringify({ folder, outcome, stream: labelOf(target), created });
  }
}

/** Rejects if servers could have a receipt, and none of them responds. `info` is that of the stream. */
export async function findOnServers(target: Target, info: Json): Promise<Receipt | undefined> {
  const servers = await keepersOf(target);
  const { responses, failures } = await surveyServers(target, servers, 'copies');
  if (responses.length === 0 && failures.length > 0) throw new Error(failures.join('\n'));
  const kept = receiptsIn(responses);
  for (const outcome of outcomes)
    if (kept.includes(await receiptOf(target, info, outcome))) return outcome;
  return undefined;
}

/** It names the saved stream by its state, because the path of a backup may change. */
async function receiptOf({ folder }: Target, { created }: Json, outcome: Receipt): Promise<string> {
  const { first_seq, last_seq, last_ts, messages } = (await readDescription(folder)).state;
  const facts = [created, first_seq, last_seq, last_ts, messages].join();
  return `${outcome} ${createHash('sha256').update(facts).digest('hex').slice(0, 32)}`;
}
