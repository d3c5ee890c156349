/** Scales the consumers of a restored stream, and fetches what is needed to compare it with its backup. */

import { countOf, objectOf, textOf } from '../../base/foreign-json.ts';
import { shellWord } from '../../base/shell-word.ts';
import type { Login } from '../client/login.ts';
import type { Conversion } from '../restore/converted-archive.ts';
import { compareStream, type Difference } from './compare-stream.ts';
import { removesMessages } from './missing-messages.ts';
import { readContents, type SavedContents } from './saved-contents.ts';

export interface Target {
  readonly login: Login;
  readonly stream: string;
  readonly folder: string;
  /** It is set for a copy under another name. */
  readonly conversion?: Conversion;
  /** The flags that choose the saved stream, unless it comes from a backup. */
  readonly sourceFlags?: string;
}

/** For advice, which adds more flags. */
export const restoreCommandOf = ({ stream, sourceFlags = '--backup <dir>' }: Target): string =>
  `tnatsd restore ${shellWord(stream)} ${sourceFlags}`;

/**
 * The server changes only those consumers whose own number of replicas the stream does not allow. This also continues an
 * interrupted command, so it leaves a stream with another number alone, and consumers that were added or scaled since.
 */
export async function scaleConsumers(
  { login, stream, folder }: Target,
  replicas: number,
): Promise<void> {
  const info = await login.whenAvailable(() => login.api(`STREAM.INFO.${stream}`));
  if (objectOf(info.config).num_replicas !== replicas) return;
  let saved: SavedContents | undefined;
  for (const { name, config } of await login.whenAvailable(() => login.consumerInfos(stream))) {
    const { durable_name, num_replicas } = objectOf(config);
    if (!durable_name || !num_replicas || num_replicas === replicas) continue;
    saved ??= await readContents(folder);
    if (saved.consumers.get(textOf(name))?.config.num_replicas !== num_replicas) continue;
    await login.whenAvailable(() =>
      login.api(`CONSUMER.CREATE.${stream}.${textOf(name)}`, {
        stream_name: stream,
        action: 'update',
        config: { ...objectOf(config), num_replicas: replicas },
      }),
    );
  }
}

export async function differencesOf(target: Target): Promise<Difference[]> {
  const { login, stream, folder, conversion } = target;
  // In this order, the consumers account for all that workers have removed from the stream.
  const info = await login.whenAvailable(() => login.api(`STREAM.INFO.${stream}`));
  const consumers = await login.whenAvailable(() => login.consumerInfos(stream));
  const live = { info, consumers, nowMs: Date.parse(textOf(info.ts)) || Date.now() };
  const state = objectOf(info.state);
  const saved = converted(await readContents(folder, countOf(state.first_seq)), conversion);
  // The list of gaps can be long, so it is only fetched if it decides the result.
  if (state.num_deleted && state.last_seq !== saved.lastSequence && !removesMessages(saved, live)) {
    const detailed = await login.api(`STREAM.INFO.${stream}`, { deleted_details: true });
    state.deleted = objectOf(detailed.state).deleted;
  }
  return [...compareStream(saved, live)];
}

function converted(saved: SavedContents, how: Conversion | undefined): SavedContents {
  if (how === undefined) return saved;
  const consumers = [...saved.consumers].filter(([, { config }]) => how.keepsConsumer(config));
  return { ...saved, config: how.config(saved.config), consumers: new Map(consumers) };
}
