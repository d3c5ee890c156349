/** Adds the messages of a backup to a stream that was created again, or was purged. It removes and replaces none of the messages that are there. */
import { errorText } from '../../../base/error-text.ts';
import { countOf, type Json, objectOf, textOf } from '../../../base/foreign-json.ts';
import type { Target } from '../../backup/restored-stream.ts';
import { readContents, readDescription } from '../../backup/saved-contents.ts';
import { ResponseError } from '../../client/client-errors.ts';
import { labelOf } from '../../client/named-stream.ts';
import { say, withProgress } from '../../terminal.ts';
import { appendByKey } from './append-by-key.ts';
import { appendBySource, checkRoom } from './append-by-source.ts';
import { purgedMessages } from './purged-messages.ts';
import { checkAddable, refusal } from './refusals.ts';
import { isKeyed } from './subject-limits.ts';

export async function appendStream(target: Target, isPurged = false): Promise<void> {
  const { login, stream, folder } = target;
  const label = labelOf(target);
  const info = await login.insist(`STREAM.INFO.${stream}`);
  const config = objectOf(info.config);
  const saved = await readDescription(folder);
  const isEmpty = countOf(saved.state.messages) === 0;
  // A counter adds the total of each of its sources, so the saved total comes on top of the new one.
  const byKey = !isEmpty && !config.allow_msg_counter && (await isKeyed(target, config));
  if (!isEmpty) await checkAddable(target, config, byKey);
  const result = await withProgress(`Adding to ${label}`, async (onProgress) => {
    // With interest retention, a message stays only if its consumer is there.
    await addMissingConsumers(target);
    if (isEmpty) return 'The backup has none.';
    const wanted = isPurged
      ? await purgedMessages(target)
      : { state: saved.state, has: () => true };
    if (countOf(wanted.state.messages) === 0)
      throw refusal(target, 'the missing messages were deleted one by one, and not purged');
    if (!byKey) return appendBySource(target, info, wanted, onProgress);
    if (config.discard !== 'new') checkRoom(info, wanted.state);
    return appendByKey(target, config, onProgress);
  });
  say(`Added the saved messages to ${label}. ${result}`);
}

/** Their positions are sequences of the saved stream, which mean nothing in the new one. */
async function savedConsumersOf(folder: string): Promise<Json[]> {
  return [...(await readContents(folder)).consumers.values()].map(({ config }) => {
    if (!textOf(config.deliver_policy).startsWith('by_start')) return config;
    return {
      ...config,
      deliver_policy: 'all',
      opt_start_seq: undefined,
      opt_start_time: undefined,
    };
  });
}

/** Creates those of the saved durable consumers that the stream lacks. It warns of each that the servers refuse. */
export async function addMissingConsumers(target: Target): Promise<void> {
  const { login, stream, folder } = target;
  const configs = await savedConsumersOf(folder);
  const infos = await login.whenAvailable(() => login.consumerInfos(stream));
  const present = new Set(infos.map(({ name }) => name));
  for (const config of configs) {
    const name = textOf(config.durable_name);
    if (name === '' || config.direct || config.sourcing || present.has(name)) continue;
    const request = {
      stream_name: stream,
      action: 'create',
      config: { ...config, num_replicas: 0 },
    };
    await login.insist(`CONSUMER.CREATE.${stream}.${name}`, request).catch((error: unknown) => {
      if (!(error instanceof ResponseError)) throw error;
      say(`Warning: consumer ${name} of ${labelOf(target)} was not created: ${errorText(error)}`);
    });
  }
}
