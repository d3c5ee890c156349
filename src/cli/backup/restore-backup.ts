/**
 * Restores the accounts of a backup. Logins, checksums and names are checked before the first stream is created. At the
 * end, every stream is compared with the backup, including those that were skipped.
 */

import { errorText } from '../../base/error-text.ts';
import { countOf } from '../../base/foreign-json.ts';
import { streams as mqttStreams } from '../../mqtt/stored/names.ts';
import { type Login, placeText } from '../client/login.ts';
import { QueuesRefusedError } from '../restore/append/append-queues.ts';
import { appendLacking, appendStream } from '../restore/append/append-stream.ts';
import { bringStream } from '../restore/bring-stream.ts';
import { deleteAbandonedQueues, isMqttStream, restoreMqttStream } from '../restore/mqtt-streams.ts';
import { mayHaveGap, warnOfReusedSequences } from '../restore/reused-sequences.ts';
import { archiveSource } from '../restore/send-archive.ts';
import { removeIfUnused } from '../restore/unused-stream.ts';
import { meantStream } from '../stream-names.ts';
import { say, withProgress } from '../terminal.ts';
import { chooseBackup, doubtsAbout } from './choose-backup.ts';
import { mirrorAgain, warnOfNewOrigins } from './copies-of-new-origins.ts';
import { holdsSavedMessage, type Relation } from './existing-stream.ts';
import { damageOf, lossesIn, type OffloadedStream, readManifest } from './manifest.ts';
import { bucketCommand, completeOffloaded } from './offloaded-streams.ts';
import type { Logins } from './open-logins.ts';
import { pauseNote, pausingConversion, resumeConsumers } from './paused-consumers.ts';
import {
  obstacles,
  type Placed,
  placeStreams,
  planSteps,
  type RestoreOptions,
  type Step,
} from './restore-plan.ts';
import { type Outcome, Receipts } from './restore-receipts.ts';
import { differencesOf, restoreCommandOf, scaleConsumers } from './restored-stream.ts';
import { readDescription } from './saved-contents.ts';

/** What this command has done with each stream. One that it has skipped has no entry. */
type Outcomes = Map<Step, Outcome>;

const mayChange: readonly Relation[] = ['absent', 'unused', 'other'];

/** A backup of nats-server or of version 0.9.0 has the position of a source only in the headers of its messages. */
const mayLackPositions =
  'has sources, and had removed messages before the backup. If the newest copy from a source was among them, it may copy messages of that source again, or skip those that it had not copied yet';

const fromOlderBackup = {
  isError: true,
  text: 'it was restored from an older backup, so it lacks the saved messages from there on',
};

/** Resolves with the errors. */
export async function restoreBackup(
  options: RestoreOptions,
  { logins, errors }: Logins,
): Promise<string[]> {
  for (const login of logins) say(login.serverText);
  const backup = await chooseBackup(options, logins);
  const manifest = await readManifest(backup);
  const all = [...manifest.streams, ...manifest.offloaded];
  const names = placeStreams(backup, all, all, logins).map(({ stream }) => stream);
  const only = options.only && meantStream(options.only, names);
  const isWanted = ({ stream }: Placed): boolean => stream === (only ?? stream);
  const planned = placeStreams(backup, manifest.streams, all, logins).filter(isWanted);
  const offloaded = placeStreams(backup, manifest.offloaded, all, logins).filter(isWanted);
  const backupMs = Date.parse(manifest.time);
  errors.push(
    ...(await doubtsAbout({ backup, backupMs, planned: [...planned, ...offloaded] }, options)),
  );
  const receipts = await Receipts.read(backup);
  const keepsUnused = options.ifUsed !== 'refuse';
  const evidence = { receipts, backupMs, keepsUnused };
  const steps = await withProgress('Looking at the streams', () =>
    planSteps(planned, options, evidence),
  );
  if (errors.length === 0) errors.push(...obstacles(all, steps, offloaded, options));
  errors.push(
    ...(await withProgress('Checking the files', () =>
      damageOf(backup, [...planned, ...offloaded]),
    )),
  );
  if (errors.length > 0) return [...errors, 'nothing was restored'];
  for (const error of manifest.errors) say(`Warning: this backup is incomplete: ${error}`);
  await restoreStreams(steps, options, receipts, errors);
  await forEach(offloaded, 'was not restored', errors, (step) => complete(step, options));
  if (errors.length > 0) return [...errors, 'fix the cause, and repeat the command'];
  const losses = lossesIn(planned);
  if (losses.length > 0)
    return [
      ...losses,
      'the remaining messages were restored: an earlier backup may have the lost ones',
    ];
  say(`The restore of ${backup} is finished.`);
  return [];
}

/** The same for one stream in a folder that is no part of a backup. */
export async function restoreTemporary(saved: Placed, options: RestoreOptions): Promise<string[]> {
  const receipts = new Receipts();
  const evidence = { receipts, backupMs: Date.now(), keepsUnused: true };
  const steps = await planSteps([saved], options, evidence);
  const errors = [...obstacles([saved], steps, [], options)];
  if (errors.length === 0) await restoreStreams(steps, options, receipts, errors);
  return errors;
}

async function restoreStreams(
  steps: readonly Step[],
  options: RestoreOptions,
  receipts: Receipts,
  errors: string[],
): Promise<void> {
  // All go first, or an empty mirror would begin to copy its restored origin.
  const ready = await forEach(
    steps,
    'was not replaced',
    errors,
    async ({ login, stream, relation }) => {
      if (relation === 'unused' && !isMqttStream(stream)) await removeIfUnused(login, stream);
    },
  );
  const outcomes: Outcomes = new Map();
  const appended = steps.filter(({ relation }) => relation === 'appended');
  const last = ready.findLast(({ relation }) => mayChange.includes(relation));
  let hasPaused = false;
  const onPause = (): void => {
    if (!hasPaused) say(pauseNote);
    hasPaused = true;
  };
  const present = await forEach(ready, 'was not restored', errors, async (step) => {
    const hasOtherSequences = lacksSavedSequences(step, steps, outcomes);
    const progress = { appended, hasOtherSequences, isLast: step === last, onPause };
    const outcome = await restore(step, options, progress).catch(async (error: unknown) => {
      if (error instanceof QueuesRefusedError) await receipts.add(step, 'refused');
      throw error;
    });
    if (outcome === 'appended' && !appended.includes(step)) appended.push(step);
    if (outcome !== undefined) {
      outcomes.set(step, outcome);
      await receipts.add(step, outcome);
    }
    await finish(step, outcome, options.replicas);
  });
  const mayBePaused = present.filter(({ stream }) => !isMqttStream(stream));
  await forEach(mayBePaused, 'may still have paused consumers', errors, resumeConsumers);
  await checkResult(present, outcomes, errors);
  const restored = present.filter(
    (step) => outcomes.get(step) === 'restored' || step.relation === 'same',
  );
  const others = steps.filter((step) => step.relation === 'other' && !outcomes.has(step));
  for (const step of others.length + appended.length > 0 ? restored : [])
    await warnOfNewOrigins(step, others, appended);
  const isIdle = errors.length === 0 && !steps.some((step) => isBack(step, outcomes));
  if (isIdle && options.only === undefined && (await hasMessages(steps)))
    errors.push(
      'nothing was restored, because all streams exist: check that these are the right servers',
    );
}

/** For the MQTT sessions: whether their queues, which are restored before them, lack the saved sequences. */
function lacksSavedSequences(step: Step, steps: readonly Step[], outcomes: Outcomes): boolean {
  if (step.stream !== mqttStreams.sessions) return false;
  const queues = steps.find(
    (one) => one.stream === mqttStreams.messages && one.login === step.login,
  );
  if (queues === undefined || outcomes.get(queues) === 'restored') return false;
  return !['same', 'older', 'unknown'].includes(queues.relation);
}

/** Whether the stream is known to have got the saved messages. */
const isBack = (step: Step, outcomes: Outcomes): boolean =>
  outcomes.has(step) || step.relation === 'same' || step.relation === 'appended';

async function checkResult(
  present: readonly Step[],
  outcomes: Outcomes,
  errors: string[],
): Promise<void> {
  const hasAny = present.some((step) => isBack(step, outcomes));
  const comparable = present.filter((step) =>
    outcomes.has(step)
      ? outcomes.get(step) === 'restored'
      : step.relation !== 'appended' && !isMqttStream(step.stream),
  );
  await forEach(comparable, 'could not be compared with the backup', errors, async (step) => {
    const mayLackAll = isBack(step, outcomes) || (step.relation === 'older' && hasAny);
    errors.push(
      ...(await withProgress(`Comparing ${step.label}`, () => compare(step, mayLackAll))),
    );
  });
  const withEarlyDevices = present
    .filter(
      (step) =>
        step.stream === mqttStreams.sessions &&
        step.relation !== 'absent' &&
        isBack(step, outcomes),
    )
    .map(({ login }) => login);
  const queues = present.filter(
    ({ stream, login }) => stream === mqttStreams.messages && withEarlyDevices.includes(login),
  );
  await forEach(queues, 'could not be compared with the sessions', errors, deleteAbandonedQueues);
}

async function hasMessages(steps: readonly Step[]): Promise<boolean> {
  for (const { folder } of steps) {
    if (countOf((await readDescription(folder)).state.messages) > 0) return true;
  }
  return false;
}

/** Resolves with the steps that can go on. It gives up on servers that do not respond, instead of waiting for each stream. */
async function forEach<One extends Placed>(
  steps: readonly One[],
  failure: string,
  errors: string[],
  work: (step: One) => Promise<void>,
): Promise<One[]> {
  const done: One[] = [];
  const silent = new Set<Login>();
  for (const step of steps) {
    if (silent.has(step.login)) continue;
    try {
      await work(step);
      done.push(step);
    } catch (error) {
      errors.push(...`stream ${step.label} ${failure}: ${errorText(error)}`.split('\n'));
      if (step === steps.at(-1)) break;
      await step.login.streamNames().catch(() => {
        silent.add(step.login);
        errors.push(
          `the servers of ${placeText(step)} do not respond, so its remaining streams were left out`,
        );
      });
    }
  }
  return done.filter(({ login }) => !silent.has(login));
}

interface Progress {
  /** The streams to which their saved messages were added. */
  readonly appended: readonly Step[];
  /** See `MqttRules`. */
  readonly hasOtherSequences: boolean;
  /** No other stream remains to be restored. */
  readonly isLast: boolean;
  /** It is called before a stream is sent with paused consumers. */
  readonly onPause: () => void;
}

/** Resolves with undefined if the stream that exists was left as it is. */
async function restore(
  step: Step,
  { replicas, ifUsed }: RestoreOptions,
  { appended, hasOtherSequences, isLast, onPause }: Progress,
): Promise<Outcome | undefined> {
  const { login, stream, folder, relation, conversion } = step;
  if (relation === 'appended' && !isMqttStream(stream))
    return (await appendLacking(step, ifUsed === 'append')) ? 'appended' : undefined;
  if (!mayChange.includes(relation)) return undefined;
  if (isMqttStream(stream))
    return restoreMqttStream(step, { replicas, mayRepeat: ifUsed === 'append', hasOtherSequences });
  const mayMirror = relation !== 'other' || ifUsed === 'append';
  if (mayMirror && (await mirrorAgain(step, appended, replicas))) return 'appended';
  const pausing = isLast || relation === 'other' ? undefined : await pausingConversion(step);
  if (pausing !== undefined) onPause();
  // A copy under another name has no clients yet.
  const leavesGap = !conversion && (await mayHaveGap(step));
  const source = archiveSource(folder, pausing ?? conversion, leavesGap);
  if (relation !== 'other' && (await bringStream({ login, stream, replicas }, source)))
    return 'restored';
  if (ifUsed !== 'append') return undefined;
  // The stream has appeared since the plan, and an interrupted restore may have created it.
  if (relation !== 'other' && (await holdsSavedMessage(step))) return undefined;
  await appendStream(step, step.isPurged);
  return 'appended';
}

async function finish(
  step: Step,
  outcome: Outcome | undefined,
  replicas: number | undefined,
): Promise<void> {
  const { label, relation } = step;
  if (outcome === 'appended') return;
  if (relation === 'appended')
    return say(`Skipped ${label}, to which the saved messages were added earlier`);
  if (replicas !== undefined) await scaleConsumers(step, replicas);
  if (outcome === undefined) {
    if (relation === 'unknown' && isMqttStream(step.stream)) throw new Error('it does not respond');
    return say(`Skipped ${label}, which exists`);
  }
  say(
    `Restored ${label}${relation === 'absent' ? '' : ', in place of a stream that held no message'}`,
  );
  if (!step.conversion) await warnOfReusedSequences(step);
  if (!step.hasSources || step.hasPositions) return;
  const { state } = await readDescription(step.folder);
  if (countOf(state.messages) < countOf(state.last_seq))
    say(`Warning: ${step.label} ${mayLackPositions}`);
}

/** It never creates the stream, which would be empty and look restored. */
async function complete(
  step: Placed & OffloadedStream,
  { isPartial, replicas, only }: RestoreOptions,
): Promise<void> {
  if (await step.login.streamInfo(step.stream)) return completeOffloaded(step, replicas, say);
  const text = `it is offloaded, and the backup does not have its messages. Get them from the bucket with ${bucketCommand(step.stream, step.offloadId)}`;
  if (only !== undefined) throw new Error(text);
  if (!isPartial) throw new Error(`${text}, or leave the stream out with --partial`);
  say(`Warning: ${step.label} was not restored: ${text}`);
}

/** Resolves with the errors. `mayLackAll`: the stream is known to have had the saved messages. */
async function compare(step: Step, mayLackAll: boolean): Promise<string[]> {
  const head = `stream ${step.label} differs from the backup`;
  const errors: string[] = [];
  const differences = await differencesOf(step);
  if (step.relation === 'earlier') differences.splice(0, Infinity, fromOlderBackup);
  for (const { isError, text, lacksAll } of differences) {
    // Devices change the streams of MQTT at any moment.
    if (isError && !isMqttStream(step.stream)) errors.push(`${head}: ${text}`);
    else if (lacksAll && !mayLackAll)
      errors.push(
        `${head}: it has none of the saved messages, and this command has restored nothing of it`,
      );
    else say(`Warning: ${head}: ${text}`);
  }
  if (errors.length === 0) return [];
  const command = restoreCommandOf(step);
  const append =
    step.relation === 'earlier' ||
    (mayLackAll && step.relation !== 'older' && !differences.some(({ isPurged }) => isPurged))
      ? ''
      : `add the saved messages with "${command} --append", `;
  return [
    ...errors,
    `${append}restore a copy with "${command} --as <name>", or delete ${step.label}, which loses what it holds now`,
  ];
}
