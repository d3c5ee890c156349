/** Plays recorded scenarios on a server and says which steps came out otherwise. */
import type { TargetKind } from '../target.ts';
import { corrected, isAsOnOneServer, withoutCluster } from './cluster/deliberate.ts';
import { messageSeparator, ScenarioRun } from './run.ts';
import type { RecordedScenario, Step } from './step.ts';

/** What a scenario may take; npm test must end. */
const scenarioMs = 60_000;

export interface Difference {
  number: number;
  step: Step;
  expected: string;
  got: string;
}

/** Our sequences are numbers, so tnatsd refuses what nats-server accepts here: DIFFERENCES.md. */
const startsTooFar = (step: Step): boolean =>
  step.do === 'ask' && step.body?.includes('"first_seq":18446744073709551615') === true;
const tooFar =
  '{"type":"io.nats.jetstream.api.v1.stream_create_response","error":{"code":500,"err_code":10052,"description":"first sequence is too large, maximum allowed is 9007199254740991"}}';

/**
 * A replicated consumer counts the replay of its log as activity. tnatsd mostly starts from a snapshot, and then has no
 * such time, like a single server.
 */
const withoutActivity = (text: string): string => text.replaceAll(',"last_active":"<time>"', '');

/** Each server of a cluster answers such a request by itself, in no defined order. */
const asksAllServers = (step: Step): boolean =>
  step.do === 'gather' && step.to.startsWith('$SYS.REQ.');
const sorted = (text: string): string => text.split(messageSeparator).sort().join(messageSeparator);

/** While the answer to a change waits for the other servers, a source may already have made its first contact. */
const changesStream = (step: Step): boolean =>
  step.do === 'ask' && /^\$JS\.API\.STREAM\.(CREATE|UPDATE)\./.test(step.to);
const beforeContact = (text: string): string =>
  text.replaceAll('"lag":0,"active":<duration>', '"lag":0,"active":-1');

/** How far a change of replicas has come at the moment of the answer. */
const withoutProgress = (text: string): string =>
  text.replace(/,"status":\{"description":"[^"]*","type":"\w+"\}/g, '');

/** They differ only in what is a matter of chance in a cluster. */
function isSameInCluster(step: Step, got: string, expected: string): boolean {
  if (asksAllServers(step)) return sorted(got) === sorted(expected);
  if (withoutProgress(got) === withoutProgress(expected)) return true;
  return changesStream(step) && beforeContact(got) === expected;
}

export async function compareScenario(
  kind: TargetKind,
  recorded: RecordedScenario,
): Promise<Difference[]> {
  const outcomes = await new ScenarioRun(kind, recorded, recorded.outcomes).play(
    scenarioMs * (recorded.isClustered ? 5 : 1),
  );
  const restartAt = recorded.name.startsWith('r3-')
    ? recorded.steps.findIndex((step) => step.do === 'restart')
    : -1;
  return recorded.steps.flatMap((step, number) => {
    const outcome = recorded.outcomes[number];
    if (outcome === undefined) return [];
    const ofTnatsd = startsTooFar(step) ? tooFar : corrected(recorded.name, number, outcome);
    const expected = kind === 'tnatsd' ? ofTnatsd : outcome;
    const got = outcomes[number] ?? '';
    if (kind === 'tnatsd' && isAsOnOneServer(recorded.name, number)) {
      const [ours, single] = [got, recorded.singleOutcomes?.[number] ?? ''].map((text) =>
        withoutCluster(withoutActivity(text)),
      ) as [string, string];
      return ours === single ? [] : [{ number, step, expected: single, got: ours }];
    }
    const isRestarted = restartAt >= 0 && number > restartAt;
    if (isRestarted && withoutActivity(got) === withoutActivity(expected)) return [];
    if (recorded.isClustered && isSameInCluster(step, got, expected)) return [];
    return got === expected ? [] : [{ number, step, expected, got }];
  });
}

/** Where two texts part, with a little of both. */
export function showDifference({ number, step, expected, got }: Difference, most = 260): string {
  let at = 0;
  while (at < expected.length && expected[at] === got[at]) at++;
  const from = Math.max(0, at - 50);
  const cut = (text: string) =>
    JSON.stringify(`${from > 0 ? '…' : ''}${text.slice(from, at + most)}`);
  const done = JSON.stringify(step).slice(0, 700);
  return `${number} ${done}\n  expected ${cut(expected)}\n  got      ${cut(got)}`;
}
