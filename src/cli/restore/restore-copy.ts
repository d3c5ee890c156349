/**
 * Restores a stream from a folder that lies beside the store of a running server. The command keeps no state: a repetition asks the
 * servers how far the last attempt has come, and goes on from there.
 */
import { countOf, objectOf, textOf } from '../../base/foreign-json.ts';
import { receiptOfTaken } from '../../jetstream/recovery/recovery-protocol.ts';
import { bestCopy } from '../../jetstream/replication/check/best-copy.ts';
import type { CopyReport } from '../../jetstream/replication/check/copy-report.ts';
import { counted } from '../../monitor/findings/wording.ts';
import { isApiError, SilenceError } from '../client/client-errors.ts';
import { askServer, labelOf } from '../client/named-stream.ts';
import { waitFor } from '../client/wait-for.ts';
import { type OnProgress, say, withProgress } from '../terminal.ts';
import { addReplicas, wantedReplicasOf } from './add-replicas.ts';
import { flagsOfCopy, restoreBeside } from './beside-stream.ts';
import { bringStream, type Destination, type Source, stopCreatorAdvice } from './bring-stream.ts';
import { checkObjects } from './check-objects.ts';
import { doubtsAbout, hasLastSequence } from './copy-doubts.ts';
import { type FoundCopies, findCopies, printCopies } from './find-copies.ts';
import { mayHaveGap, warnOfReusedSequences } from './reused-sequences.ts';
import { checkTaken, noteTaken } from './taken-messages.ts';
import { isNameWanted, isUnused, removeIfUnused } from './unused-stream.ts';

export interface Provider {
  /** Chooses or makes the copy to restore. It gets those that the quarantines have. */
  provide(copies: readonly CopyReport[]): CopyReport | Promise<CopyReport>;
  /** The flags that choose the same again. It fails if there is nothing to provide. */
  flagsOf(copies: readonly CopyReport[]): string | Promise<string>;
  /** Whether it could have provided this entry. */
  offers(entry: string): boolean;
}

export interface CopyDestination extends Destination {
  /** `--as`. */
  readonly newName: string | undefined;
  /** `--append`. */
  readonly appends: boolean;
}

export async function restoreCopy(
  to: CopyDestination,
  found: FoundCopies,
  provider: Provider,
): Promise<void> {
  const { login, stream } = to;
  const label = labelOf(to);
  const { copies, arrivingOn, restoredFrom } = found;
  if (to.newName !== undefined)
    return restoreBeside(to, await provider.provide(copies), to.newName);
  const existing = arrivingOn === undefined ? await login.streamInfo(stream) : undefined;
  let needsGap = false;
  if (arrivingOn !== undefined || wantedReplicasOf(existing) > 0)
    say(`Continuing the earlier restore of ${label}.`);
  else if (existing !== undefined && restoredFrom !== undefined && provider.offers(restoredFrom)) {
    await checkObjects(to, existing);
    await checkTaken(to, found.receipts);
    return say(
      `An earlier command has restored ${label} from ${restoredFrom}, so nothing was changed.`,
    );
  } else if (existing !== undefined && !isUnused(existing)) return addToExisting(to, provider);
  else {
    const copy = await provider.provide(copies);
    needsGap = !hasLastSequence(copy, copies);
    if (!(await bringStream(to, copySource(copy, needsGap)))) return addToExisting(to, provider);
  }
  const info = await withProgress(`Restoring ${label}`, async (onProgress) => {
    if (arrivingOn !== undefined) await awaitArrival(to, arrivingOn, onProgress);
    return addReplicas(to, onProgress);
  });
  await noteTaken(to, info);
  await checkObjects(to, info);
  if (needsGap) await warnOfReusedSequences(to);
  const { messages, consumer_count } = objectOf(info.state);
  const replicas = counted(countOf(objectOf(info.config).num_replicas), 'replica');
  say(
    `Restored ${label} with ${counted(countOf(messages), 'message')}, ${counted(countOf(consumer_count), 'consumer')} and ${replicas}.`,
  );
}

/** The stream that has the name has had messages. */
async function addToExisting(to: CopyDestination, provider: Provider): Promise<void> {
  const { copies, receipts } = await findCopies(to);
  const label = labelOf(to);
  if (!to.appends)
    throw new Error(
      `stream ${label} exists and has had messages, so nothing was changed
Add the old messages to it with --append, or restore them beside it with --as <name>. To be sure of the same copy, repeat this command with ${await provider.flagsOf(copies)}.`,
    );
  const copy = await provider.provide(copies);
  if (!receipts.includes(receiptOfTaken(copy.created))) return restoreBeside(to, copy, undefined);
  await checkTaken(to, receipts);
  say(
    `An earlier command has restored ${label} from another copy, so nothing was changed. --as <name> restores this one beside it.`,
  );
}

/** `entry` and `server` narrow the choice. */
export function fromQuarantine(to: Destination, entry?: string, server?: string): Provider {
  const choose = (all: readonly CopyReport[]): { copy: CopyReport; named: CopyReport[] } => {
    if (all.length === 0)
      throw new Error(
        `no server has a copy of ${labelOf(to)} in its quarantine\nA deleted stream is kept only with the option keep_deleted, and while the disk has space. Check the name and the context, or use --backup or --bucket.`,
      );
    const named = all.filter(
      (one) => one.entry === (entry ?? one.entry) && one.server === (server ?? one.server),
    );
    const copy = bestCopy(named, 'restore');
    if (copy === undefined) {
      printCopies(all);
      throw new Error('choose one of these copies with --server and --entry');
    }
    return { copy, named };
  };
  const provide = (all: readonly CopyReport[]): CopyReport => {
    const { copy, named } = choose(all);
    say(`Using ${copy.entry} on ${copy.server}.`);
    if (named.some(({ created }) => created !== copy.created))
      say('The quarantine also has an earlier stream of this name, which --list shows.');
    for (const doubt of doubtsAbout(copy, all)) say(`Warning: ${doubt}`);
    return copy;
  };
  const flagsOf = (all: readonly CopyReport[]): string => flagsOfCopy(choose(all).copy);
  return { provide, flagsOf, offers: (one) => one === (entry ?? one) };
}

function copySource({ server, entry }: CopyReport, needsGap: boolean): Source {
  return async (to, onProgress) => {
    const leaves_gap = needsGap && (await mayHaveGap(to));
    onProgress(`${server} opens the files`);
    await askServer(to, { action: 'take', server, entry, replicas: to.replicas, leaves_gap }).catch(
      (error) => {
        // A large stream may need longer than the timeout.
        if (!(error instanceof SilenceError)) throw error;
      },
    );
    await awaitArrival(to, server, onProgress);
  };
}

function awaitArrival(to: Destination, server: string, onProgress: OnProgress): Promise<void> {
  const ask = async (): Promise<string | undefined> => {
    const { isArriving, adoptionError } = await to.login.whenAvailable(() =>
      askServer(to, { action: 'copies', server }),
    );
    if (!isArriving) return undefined;
    const error = textOf(adoptionError);
    if (!error.includes(`'${labelOf(to)}' has not been adopted: the cluster already has`))
      return error || `${server} opens the files`;
    await freeNameAgain(to);
    return `${error}. ${stopCreatorAdvice}`;
  };
  return waitFor(ask, 2 * to.login.timeoutMs, onProgress);
}

/**
 * A declaration or an application has created the stream again while the server took the copy. That stream counts as offline
 * until it has a leader, and without one nobody can tell whether it has had messages.
 */
async function freeNameAgain({ login, stream }: Destination): Promise<void> {
  await removeIfUnused(login, stream).catch((error: unknown) => {
    if (!isApiError(error, 'JSStreamOfflineReason') && !isNameWanted(error)) throw error;
  });
}
