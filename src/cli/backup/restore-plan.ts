/** Decides which saved stream goes to which login, and what prevents a restore. It changes nothing. */
import { type Login, placeText } from '../client/login.ts';
import { lackingMessages } from '../restore/append/lacking-messages.ts';
import { isMqttStream } from '../restore/mqtt-streams.ts';
import { nameOfCopy, renamedCopy } from '../restore/renamed-copy.ts';
import { type Evidence, type Relation, relationOf } from './existing-stream.ts';
import { type SavedStream, streamFolder } from './manifest.ts';
import { differencesOf, type Target } from './restored-stream.ts';
import { readDescription } from './saved-contents.ts';

export interface RestoreOptions {
  readonly path: string;
  /** The name of a stream or bucket. Undefined: all streams. */
  readonly only?: string;
  /** With `only`: the name that the restored stream gets. */
  readonly newName?: string | undefined;
  /** What becomes of another stream that has the name of a saved one, and has been used. */
  readonly ifUsed: 'refuse' | 'compare' | 'append';
  /** Accounts without a context, and offloaded streams that do not exist, are left out instead of failing the restore. */
  readonly isPartial: boolean;
  /** Undefined: as in the backup. */
  readonly replicas: number | undefined;
}

export interface Placed extends SavedStream, Target {
  readonly label: string;
}

export interface Step extends Placed {
  readonly relation: Relation;
  /** It is the saved stream after a purge, and is to get only the messages that it lacks. */
  readonly isPurged: boolean;
}

/** Leaves out the streams for which there is no login. `all` has every stream of the backup. */
export function placeStreams<Saved extends SavedStream>(
  backup: string,
  saved: readonly Saved[],
  all: readonly SavedStream[],
  logins: readonly Login[],
): (Saved & Placed)[] {
  return saved.flatMap((one) => {
    const login = loginFor(one, all, logins);
    if (login === undefined) return [];
    const label = `${placeText(login)} > ${one.stream}`;
    return { ...one, login, label, folder: streamFolder(backup, one) };
  });
}

/** An account that was saved in one domain, and has one context, may be restored into a domain of another name. */
function loginFor(
  { account, domain }: SavedStream,
  saved: readonly SavedStream[],
  logins: readonly Login[],
): Login | undefined {
  const own = logins.filter((login) => login.account === account);
  const exact = own.find((login) => login.domain === domain);
  if (exact !== undefined || own.length !== 1) return exact;
  return saved.some((one) => one.account === account && one.hasDomainFolder) ? undefined : own[0];
}

export async function planSteps(
  placed: readonly Placed[],
  { newName, only, ifUsed }: RestoreOptions,
  evidence: Evidence,
): Promise<Step[]> {
  const names = new Map<Login, Set<string>>();
  const steps: Step[] = [];
  for (const one of placed) {
    const target = newName === undefined ? one : renamed(one, newName);
    const { login, stream } = target;
    if (!names.has(login)) names.set(login, new Set(await login.streamNames()));
    const relation = names.get(login)?.has(stream) ? await relationOf(target, evidence) : 'absent';
    const mayRefill = relation === 'same' && only !== undefined && ifUsed === 'append';
    const isPurged = mayRefill && (await wasPurged(target));
    // An operator who names a stream knows that it lacks its messages, and a copy must not take the place of an application's stream.
    const isOther =
      isPurged ||
      (relation === 'older' && only !== undefined) ||
      (relation === 'unused' && newName !== undefined);
    steps.push({ ...target, relation: isOther ? 'other' : relation, isPurged });
  }
  return steps;
}

async function wasPurged(target: Target): Promise<boolean> {
  if (isMqttStream(target.stream)) return false;
  const differences = await differencesOf(target);
  if (differences.some(({ isPurged }) => isPurged)) return true;
  // Limits can explain what a purge has removed.
  if (!differences.some(({ lacksAll }) => lacksAll !== undefined)) return false;
  const { config } = await readDescription(target.folder);
  const isLog = config.retention === 'limits' && !config.mirror && !config.allow_msg_counter;
  return isLog && (await lackingMessages(target, config)).state.messages > 0;
}

function renamed(placed: Placed, newName: string): Placed {
  const stream = nameOfCopy(placed.stream, newName);
  if (stream === placed.stream || isMqttStream(stream))
    throw new Error(`a copy cannot have the name ${stream}: give --as another one`);
  const label = `${placeText(placed.login)} > ${stream}`;
  return {
    ...placed,
    stream,
    label,
    hasSources: false,
    conversion: renamedCopy(placed.stream, stream),
  };
}

export function* obstacles(
  saved: readonly SavedStream[],
  steps: readonly Step[],
  offloaded: readonly Placed[],
  { isPartial, ifUsed, only, newName }: RestoreOptions,
): Generator<string> {
  const leftOut = new Set(saved.map(placeText));
  for (const step of [...steps, ...offloaded]) leftOut.delete(placeText(step));
  if (isPartial && steps.length + offloaded.length === 0)
    yield only === undefined
      ? 'the backup has no streams of these accounts'
      : `the backup has no stream ${only} in the account of this context: check the name and the context, and name the directory of all backups`;
  for (const account of isPartial ? [] : leftOut)
    yield `no context is in the account ${account}: add one, or leave the account out with --partial`;
  for (const { label } of newName === undefined ? [] : offloaded)
    yield `the backup does not have the messages of ${label}, which is offloaded, so --as cannot copy them`;
  for (const { label, stream, relation } of steps) {
    if (relation === 'other' && newName !== undefined)
      yield `stream ${label} exists: give --as another name`;
    if (ifUsed !== 'refuse' || isMqttStream(stream)) continue;
    if (relation === 'other')
      yield `stream ${label} exists and has other messages: add the saved ones with --append, leave it as it is with --skip-existing, or delete it`;
    if (relation === 'older' || relation === 'unknown')
      yield `stream ${label} exists: delete it, or keep it with --skip-existing`;
  }
}
