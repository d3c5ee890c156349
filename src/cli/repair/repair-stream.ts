/** Shows the replicas of a stream, and carries out the operator's decision if the servers cannot repair it by themselves. */
import { objectOf } from '../../base/foreign-json.ts';
import { bestCopy } from '../../jetstream/replication/check/best-copy.ts';
import {
  type CopyReport,
  copyReport,
  hasFault,
  mayLead,
} from '../../jetstream/replication/check/copy-report.ts';
import { digits } from '../../monitor/findings/wording.ts';
import {
  askServer,
  labelOf,
  type NamedStream,
  serversOf,
  surveyServers,
} from '../client/named-stream.ts';
import { waitFor } from '../client/wait-for.ts';
import { leaveGapIn, mayHaveGap } from '../restore/reused-sequences.ts';
import { tableLines } from '../table-lines.ts';
import { type OnProgress, say, withProgress } from '../terminal.ts';
import { type Diagnosis, diagnose } from './repair-plan.ts';

export interface Decision {
  readonly acceptsLoss: boolean;
  /** The server whose copy counts. */
  readonly server: string | undefined;
}

const advice = {
  lost: 'the stream has lost data, or may have: restore a backup, or keep what is left with --accept-loss',
  faulty:
    'no replica is sound: restore a backup, go on with the most complete one with --accept-loss, or choose one with --use <server>',
  disputed: 'the replicas differ, and no majority agrees: choose one with --use <server>',
};
/** The replicas are compared every 15 seconds, and a replica that was just rebuilt waits a minute before it is rebuilt again. */
const patienceMsMin = 90_000;

/** Resolves with the errors. */
export async function repairStream(named: NamedStream, decision: Decision): Promise<string[]> {
  const label = labelOf(named);
  const { replicas, failures } = await withProgress('Asking the servers', () => survey(named));
  printReplicas(replicas);
  // A server that is down may have the sound copy.
  if (failures.length > 0)
    return [
      ...failures,
      'nothing was changed: start these servers, or remove lost ones from the cluster',
    ];
  const diagnosis = diagnose(replicas);
  const chosen = choose(replicas, diagnosis, decision);
  await withProgress(`Repairing ${label}`, async (onProgress) => {
    if (diagnosis === 'lost') await tell(named, 'accept', replicas.filter(hasLoss));
    else if (chosen !== undefined) await goOnWith(named, chosen, replicas, onProgress);
    else if (diagnosis === 'repairing') say('The servers are repairing the stream by themselves.');
    await awaitRepair(named, onProgress);
    // Clients may know the sequences that only the other replicas had.
    if (replicas.some(({ lastSequence }) => lastSequence > (chosen?.lastSequence ?? Infinity)))
      await leaveGapIn(named, await named.login.insist(`STREAM.INFO.${named.stream}`));
  });
  say(`Stream ${label} ${diagnosis === 'sound' ? 'needs no repair' : 'is repaired'}.`);
  return [];
}

const hasLoss = ({ state }: CopyReport): boolean => state === 'lost';

/** Returns undefined if no replica has to be chosen. Throws if a decision is missing or cannot be followed. */
function choose(
  replicas: readonly CopyReport[],
  diagnosis: Diagnosis,
  { acceptsLoss, server }: Decision,
): CopyReport | undefined {
  const named = replicas.find((one) => one.server === server);
  if (server !== undefined && named === undefined)
    throw new Error(`${server} has no replica of the stream: name one of the servers above`);
  if (named !== undefined && !(diagnosis === 'faulty' ? hasFault(named) : mayLead(named)))
    throw new Error(`the copy on ${server} is being repaired from another one, and cannot be used`);
  if (diagnosis === 'sound' || diagnosis === 'repairing') return undefined;
  if (diagnosis === 'lost' && (acceptsLoss || named)) return undefined;
  const chosen =
    named ?? (acceptsLoss && diagnosis === 'faulty' ? bestCopy(replicas, 'repair') : undefined);
  if (chosen === undefined) throw new Error(advice[diagnosis]);
  return chosen;
}

/**
 * The order keeps an interrupted command harmless. A replica that is discarded copies the leader, so a working stream first gets the
 * right leader. A stream without one gets it last, or the others would drop their extra messages instead of keeping them in quarantine.
 */
async function goOnWith(
  named: NamedStream,
  chosen: CopyReport,
  replicas: readonly CopyReport[],
  onProgress: OnProgress,
): Promise<void> {
  say(`The stream goes on with the copy on ${chosen.server}. The other copies go to quarantine.`);
  if (mayLead(chosen)) await makeLeader(named, chosen, onProgress);
  const others = replicas.filter((one) => one !== chosen && one.state !== 'fetching');
  await tell(named, 'discard', others);
  await tell(named, 'accept', [chosen]);
}

function makeLeader(
  named: NamedStream,
  { server }: CopyReport,
  onProgress: OnProgress,
): Promise<void> {
  const { login, stream } = named;
  const ask = async (): Promise<string | undefined> => {
    const leader = (await survey(named)).replicas.find(({ leads }) => leads);
    if (leader?.server === server) return undefined;
    if (leader !== undefined)
      await login.api(`STREAM.LEADER.STEPDOWN.${stream}`, { placement: { preferred: server } });
    return `${server} does not lead yet`;
  };
  return waitFor(ask, login.timeoutMs, onProgress);
}

async function tell(
  named: NamedStream,
  action: string,
  replicas: readonly CopyReport[],
): Promise<void> {
  const leaves_gap = action === 'accept' && (await mayHaveGap(named));
  await Promise.all(replicas.map(({ server }) => askServer(named, { action, server, leaves_gap })));
}

function awaitRepair(named: NamedStream, onProgress: OnProgress): Promise<void> {
  const ask = async (): Promise<string | undefined> => {
    const { replicas, failures } = await survey(named);
    const open = replicas
      .filter((one) => one.state !== 'sound' && !hasLoss(one))
      .map((one) => `${one.server} is ${one.state} at sequence ${one.lastSequence}`);
    if (!replicas.some(({ leads }) => leads)) open.push('there is no leader');
    return [...failures, ...open].join(', ') || undefined;
  };
  return waitFor(ask, Math.max(patienceMsMin, named.login.timeoutMs), onProgress);
}

async function survey(named: NamedStream): Promise<{ replicas: CopyReport[]; failures: string[] }> {
  const servers = (await serversOf(named)).filter(({ hasReplica }) => hasReplica);
  if (servers.length === 0)
    throw new Error(`no server has the stream ${labelOf(named)}: check the name and the context`);
  const { responses, failures } = await surveyServers(named, servers, 'replica');
  const replicas = responses.map(({ server, json }) => copyReport(server, objectOf(json.replica)));
  return { replicas, failures };
}

function printReplicas(replicas: readonly CopyReport[]): void {
  const rows = replicas.map(({ server, state, leads, messages, lastSequence }) => [
    leads ? `${server} (leader)` : server,
    state,
    digits(messages),
    String(lastSequence),
  ]);
  for (const line of tableLines([['SERVER', 'STATE', 'MESSAGES', 'LAST'], ...rows])) say(line);
}
