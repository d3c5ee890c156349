/**
 * What nats-server 2.15.2 sends between its members, in `test/fixtures/raft/`: lines of
 * `seconds subject reply hex`, with `-` for what is missing, and comments behind `#`.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from '../../../src/base/test-support/project-root.ts';

export interface Recorded {
  readonly seconds: number;
  readonly subject: string;
  readonly reply: string;
  readonly bytes: Buffer;
  /** File and line. */
  readonly where: string;
}

const folder = join(projectRoot, 'test/fixtures/raft');

export const recordings: readonly string[] = readdirSync(folder).sort();

export function readRecording(name: string): Recorded[] {
  const lines = readFileSync(join(folder, name), 'utf8').split('\n');
  return lines.flatMap((line, i) => {
    const [seconds, subject, reply, hex] = line.split(' ');
    if (line.startsWith('#') || subject === undefined || reply === undefined) return [];
    return {
      seconds: Number(seconds),
      subject,
      reply: reply === '-' ? '' : reply,
      bytes: Buffer.from(hex === '-' ? '' : hex!, 'hex'),
      where: `${name}:${i + 1}`,
    };
  });
}
