/** Copies the messages that clients or the server publish on some subjects. */

import type { Account } from '../../account/account.ts';
import { matchesSubject } from '../../subject/match.ts';
import { checkCount, checkOptions, wrongArgument } from './arguments.ts';
import type { StartDeadline } from './deadline.ts';
import { NearMisses } from './near-misses.ts';
import type { RecordedMessage, Recorder } from './test-api.ts';
import type { Sighting, Traffic, TrafficRule } from './traffic.ts';

const kept = { messagesMax: 10_000, bytesMax: 256 << 20 };
const publishers = { clients: 'clients have', server: 'the server has', all: 'anybody has' };

/** Subjects are kept with one character for each byte. */
export const textOfSubject = (wire: string): string => Buffer.from(wire, 'latin1').toString();

export function startRecorder(
  { traffic, deadline }: { traffic: Traffic; deadline: StartDeadline },
  pattern: string,
  isWanted: (account: Account) => boolean,
  from: keyof typeof publishers,
): Recorder {
  if (!Object.hasOwn(publishers, from))
    throw wrongArgument('from', "'clients', 'server' or 'all'", from);
  const call = `record('${textOfSubject(pattern)}')`;
  const messages: RecordedMessage[] = [];
  const misses = new NearMisses();
  const isRecorded = filterOf(pattern, isWanted, from, misses);
  let bytes = 0;
  let isOverflowing = false;
  const stop = (): void => void traffic.rules.delete(rule);
  const rule: TrafficRule = {
    see(sighting) {
      if (!isRecorded(sighting)) return;
      bytes += sighting.msg.size;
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
          : `it has ${messages.length} of them. ${traffic.rules.has(rule) ? misses.describe(publishers[from]) : 'The recorder was stopped'}`,
      );
      return messages.slice(0, count);
    },
    stop,
  };
}

function filterOf(
  pattern: string,
  isWanted: (account: Account) => boolean,
  from: keyof typeof publishers,
  misses: NearMisses,
): (sighting: Sighting) => boolean {
  return ({ account, msg, isFromClient, isFromServer }) => {
    if (!isFromClient && !isFromServer) return false;
    const publisher = isFromClient ? 'clients' : 'server';
    const isFromWanted = from === 'all' || from === publisher;
    if (!matchesSubject(pattern, msg.subject())) {
      if (isFromWanted && isWanted(account)) misses.addSubject(textOfSubject(msg.subject()));
      return false;
    }
    if (isFromWanted && isWanted(account)) return true;
    const who = isFromClient ? 'A client' : 'The server itself';
    const options = [
      ...(isFromWanted ? [] : [`from: '${publisher}'`]),
      ...(isWanted(account) ? [] : [`account: '${account.name}'`]),
    ];
    misses.explain(
      `${who} published on this subject. To record that, pass { ${options.join(', ')} }`,
    );
    return false;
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
