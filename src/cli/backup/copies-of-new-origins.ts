/**
 * A stream that was created again has other sequences than the saved one, also after the saved messages were added to it. A saved
 * mirror cannot follow it, and a source recognizes the added messages only if the backup has the identity of their stream.
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { countOf, type Json, objectOf } from '../../base/foreign-json.ts';
import { parseExactly } from '../client/exact-json.ts';
import { addMissingConsumers } from '../restore/append/append-stream.ts';
import { entriesOf } from '../restore/converted-archive.ts';
import { say } from '../terminal.ts';
import type { Step } from './restore-plan.ts';
import { descriptionName, readContents, readDescription, readIdentity } from './saved-contents.ts';
import { linksOf } from './stream-order.ts';

const isLinkTo = (link: Json, copy: Step, origin: Step): boolean =>
  copy.login === origin.login && link.name === origin.stream && !link.external;

/**
 * If the step is a mirror of a stream in `appended`, which has got all messages of that mirror, this lets a new mirror copy them
 * from there. Resolves with false if it has done nothing.
 */
export async function mirrorAgain(
  step: Step,
  appended: readonly Step[],
  replicas: number | undefined,
): Promise<boolean> {
  if (appended.length === 0) return false;
  const { login, stream, folder, label } = step;
  const config = objectOf(parseExactly(await readFile(join(folder, descriptionName))).config);
  const link = objectOf(config.mirror);
  const origin = appended.find((one) => isLinkTo(link, step, one));
  if (origin === undefined || link.opt_start_seq || link.consumer) return false;
  if (!(await hasAllOf(origin.folder, folder))) return false;
  const live = await login.streamInfo(stream);
  if (live === undefined) {
    const num_replicas = replicas ?? config.num_replicas;
    await login.insist(`STREAM.CREATE.${stream}`, { ...config, num_replicas });
  } else if (!isLinkTo(objectOf(objectOf(live.config).mirror), step, origin)) return false;
  await addMissingConsumers(step);
  say(
    `The mirror ${label} copies its saved messages from ${origin.stream}, which has all of them.`,
  );
  return true;
}

/** A mirror keeps the sequences of its origin, but may keep messages that the origin has removed. */
async function hasAllOf(origin: string, mirror: string): Promise<boolean> {
  if (!(await readContents(mirror)).listsMessages) return false;
  const ofOrigin = sequencesOf(origin);
  try {
    let found = 0;
    for await (const wanted of sequencesOf(mirror)) {
      while (found < wanted) found = (await ofOrigin.next()).value ?? Number.POSITIVE_INFINITY;
      if (found !== wanted) return false;
    }
    return true;
  } finally {
    await ofOrigin.return(undefined);
  }
}

async function* sequencesOf(folder: string): AsyncGenerator<number, undefined> {
  for await (const entries of entriesOf(folder))
    for (const { sequence } of entries) if (sequence > 0) yield sequence;
}

/** Whether its backup may have messages that its sources had copied already, and cannot recognize. */
async function keptCopied({ folder }: Step): Promise<boolean> {
  if ((await readIdentity(folder)) !== '') return false;
  const { config, state } = await readDescription(folder);
  return countOf(state.messages) > 0 && config.retention !== 'workqueue';
}

/** `copy` has its saved messages. The streams in `others` were created again, and those in `appended` have got their saved ones. */
export async function warnOfNewOrigins(
  copy: Step,
  others: readonly Step[],
  appended: readonly Step[],
): Promise<void> {
  const { config } = await readDescription(copy.folder);
  const origins = config.mirror ? [...others, ...appended] : appended;
  for (const link of linksOf(config)) {
    const origin = origins.find((one) => isLinkTo(link, copy, one));
    if (origin === undefined || !(config.mirror || (await keptCopied(origin)))) continue;
    say(
      config.mirror
        ? `Warning: the mirror ${copy.label} has its saved messages, but cannot follow ${origin.stream}, which was created again. Delete it and create it again. "tnatsd restore ${copy.stream} --backup <dir> --as <name>" gets you its saved messages.`
        : `Warning: ${copy.label} copies all messages that were added to its source ${origin.stream}, also those that it had copied before`,
    );
  }
}
