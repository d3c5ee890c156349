/** Copies the messages that clients publish on some subjects. */
import type { Account } from '../../account/account.ts';
import { matchesSubject } from '../../subject/match.ts';
import { checkCount, checkOptions } from './arguments.ts';
import { namesOrNone, type StartDeadline } from './deadline.ts';
import type { RecordedMessage, Recorder } from './test-api.ts';
import type { Sighting, Traffic, TrafficRule } from './traffic.ts';

const kept = { messagesMax: 10_000, bytesMax: 256 << 20 };
/** The other subjects that an error message can name. */
const othersMax = 100;

/** Subjects are kept with one character for each byte. */
export const textOfSubject = (wire: string): string => Buffer.from(wire, 'latin1').toString();

export function startRecorder(
  { traffic, deadline }: { traffic: Traffic; deadline: StartDeadline },
  pattern: string,
  isWanted: (account: Account) => boolean,
): Recorder {
  const call = `record('${textOfSubject(pattern)}')`;
  const messages: RecordedMessage[] = [];
  const others = new Set<string>();
  let bytes = 0;
  let isOverflowing = false;
  const stop = (): void => void traffic.rules.delete(rule);
  const rule: TrafficRule = {
    see(sighting) {
      const { account, msg, isFromClient } = sighting;
      if (!isFromClient || !isWanted(account)) return;
      if (!matchesSubject(pattern, msg.subject())) {
        if (others.size < othersMax) others.add(textOfSubject(msg.subject()));
        return;
      }
      bytes += msg.size;
      isOverflowing = messages.length === kept.messagesMax || bytes > kept.bytesMax;
      if (isOverflowing) stop();
      else messages.push(copyOf(sighting));
    },
  };
  const recorded = (): RecordedMessage[] => {
    if (!isOverflowing) return messages;
    throw new Error(
      `${call} has seen more than the ${kept.messagesMax} messages or ${kept.bytesMax >> 20} MiB that a recorder keeps. Record fewer subjects, or stop it sooner`,
    );
  };
  traffic.rules.add(rule);
  return {
    get messages() {
      return [...recorded()];
    },
    async waitFor(count, options = {}) {
      checkCount(count);
      const { timeout } = checkOptions(options, 'timeout');
      await deadline(`${call}.waitFor(${count})`, timeout).until(() =>
        recorded().length >= count
          ? undefined
          : `it has ${messages.length} of them. Other subjects that clients have published on: ${namesOrNone(others)}`,
      );
      return messages.slice(0, count);
    },
    stop,
  };
}

function copyOf({ account, msg }: Sighting): RecordedMessage {
  const data = new Uint8Array(msg.payload());
  const string = (): string => Buffer.from(data).toString();
  return {
    account: account.name,
    subject: textOfSubject(msg.subject()),
    reply: textOfSubject(msg.reply()),
    headers: headersOf(msg.header()?.toString() ?? ''),
    data,
    string,
    json: <T>() => JSON.parse(string()) as T,
  };
}

function headersOf(block: string): Record<string, string[]> {
  const headers = new Map<string, string[]>();
  for (const line of block.split('\r\n').slice(1)) {
    const colon = line.indexOf(':');
    if (colon <= 0) continue;
    const name = line.slice(0, colon);
    if (!headers.has(name)) headers.set(name, []);
    headers.get(name)?.push(line.slice(colon + 1).trim());
  }
  return Object.fromEntries(headers);
}
