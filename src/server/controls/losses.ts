/** Rules that lose acknowledgements and replies. */

import type { Account } from '../../account/account.ts';
import { ackVerbOf, ackVerbs } from '../../jetstream/consumer/leader/ack-verb.ts';
import { matchesSubject } from '../../subject/match.ts';
import { wireSubject } from '../../subject/tokens.ts';
import type { StartDeadline } from './deadline.ts';
import { NearMisses } from './near-misses.ts';
import { textOfSubject } from './recorder.ts';
import type { Loss } from './test-api.ts';
import type { Sighting, Traffic, TrafficRule } from './traffic.ts';

export interface LossParts {
  readonly traffic: Traffic;
  readonly deadline: StartDeadline;
  readonly isWanted: (account: Account) => boolean;
  readonly count: number;
  readonly timeoutMs: number | undefined;
}

/** Their answers are stored messages, which do not pass the rules. */
const readsOfStreams = /^\$JS\.(?:[^.]+\.)?API\.(?:DIRECT\.GET|CONSUMER\.MSG\.NEXT)\./;
const rememberedMax = 10_000;

/** `explain` says why the consumer may get no acknowledgements. */
export function loseAcks(
  parts: LossParts,
  stream: string,
  consumer: string,
  explain: () => string,
): Loss {
  const names = wireSubject(`${stream}.${consumer}`);
  const patterns = [`$JS.ACK.${names}.*.*.*.*.*`, `$JS.ACK.*.*.${names}.*.*.*.*.>`];
  let lost = 0;
  const rule: TrafficRule = {
    drops({ account, msg, isFromClient }) {
      if (lost === parts.count || !isFromClient || !parts.isWanted(account)) return false;
      if (!patterns.some((pattern) => matchesSubject(pattern, msg.subject()))) return false;
      const payload = msg.payload();
      const verb = ackVerbOf(payload, 0, payload.length);
      if (verb !== ackVerbs.ack && verb !== ackVerbs.next) return false;
      lost++;
      return true;
    },
  };
  return startLoss(parts, rule, {
    call: `loseAcks('${stream}', '${consumer}')`,
    lost: () => lost,
    seen: () => `${lost} of ${parts.count} acknowledgements were sent; ${explain()}`,
  });
}

export function loseReplies(parts: LossParts, pattern: string): Loss {
  const call = `loseReplies('${textOfSubject(pattern)}')`;
  if (readsOfStreams.test(pattern))
    throw new TypeError(
      `${call} cannot lose the messages of a pull or a direct get. To get a message twice, use loseAcks`,
    );
  /** By account and reply subject: whether a reply was lost. Later replies to the same request are lost too. */
  const requests = new Map<string, boolean>();
  const keyOf = ({ account }: Sighting, subject: string): string => `${account.name} ${subject}`;
  const misses = new NearMisses();
  let chosen = 0;
  let lost = 0;
  const rule: TrafficRule = {
    see(sighting) {
      const { account, msg, isFromClient } = sighting;
      if (isFromClient) noteMiss(misses, pattern, sighting, parts.isWanted(account));
      if (!isFromClient || !msg.hasReply || !parts.isWanted(account)) return;
      const key = keyOf(sighting, msg.reply());
      // A retry may have the same reply subject.
      if (requests.get(key) === true) requests.delete(key);
      const subject = msg.subject();
      if (chosen === parts.count || requests.has(key) || sighting.isChosen) return;
      if (!matchesSubject(pattern, subject) || readsOfStreams.test(subject)) return;
      if (requests.size === rememberedMax) requests.delete(requests.keys().next().value!);
      requests.set(key, false);
      sighting.isChosen = true;
      chosen++;
    },
    onUnheard(sighting) {
      const key = keyOf(sighting, sighting.msg.reply());
      if (!sighting.isFromClient || requests.get(key) !== false) return;
      requests.delete(key);
      chosen--;
      misses.explain('A request had no responders');
    },
    drops(sighting) {
      const key = keyOf(sighting, sighting.msg.destination());
      if (!requests.has(key)) return false;
      if (requests.get(key) === false) lost++;
      requests.set(key, true);
      return true;
    },
  };
  return startLoss(parts, rule, {
    call,
    lost: () => lost,
    seen: () =>
      `${chosen} of ${parts.count} requests have reached a receiver, and ${lost} were answered. ${misses.describe('clients have')}`,
  });
}

function noteMiss(
  misses: NearMisses,
  pattern: string,
  { account, msg }: Sighting,
  isInAccount: boolean,
): void {
  if (!matchesSubject(pattern, msg.subject())) {
    if (isInAccount) misses.addSubject(textOfSubject(msg.subject()));
  } else if (!isInAccount)
    misses.explain(`There was such a message in the account ${account.name}`);
  else if (!msg.hasReply) misses.explain('A message had no reply subject, so it was not a request');
}

interface Progress {
  readonly call: string;
  lost(): number;
  seen(): string;
}

function startLoss(
  { traffic, deadline, count, timeoutMs }: LossParts,
  rule: TrafficRule,
  progress: Progress,
): Loss {
  let done: Promise<void> | undefined;
  const isDone = (): boolean =>
    progress.lost() >= count || (count === Number.POSITIVE_INFINITY && !traffic.rules.has(rule));
  const seen = (): string => {
    if (!traffic.rules.has(rule)) return `it was stopped after ${progress.lost()} of ${count}`;
    return Number.isFinite(count)
      ? progress.seen()
      : 'with an infinite count, it ends only at stop()';
  };
  rule.fault = () =>
    progress.lost() > 0 ? `${progress.call} has lost ${progress.lost()}` : undefined;
  traffic.rules.add(rule);
  return {
    get count() {
      return progress.lost();
    },
    // It is made when it is read, so that a test that does not wait for it has no timer and no unhandled rejection.
    get done() {
      done ??= deadline(`${progress.call}.done`, timeoutMs).until(() =>
        isDone() ? undefined : seen(),
      );
      return done;
    },
    stop: () => void traffic.rules.delete(rule),
  };
}
