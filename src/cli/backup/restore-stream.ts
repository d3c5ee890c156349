/** Restores one stream through the CLI, and fetches what is needed to compare it with its backup. */
import { setTimeout as pause } from 'node:timers/promises';
import { errorText } from '../../base/error-text.ts';
import { countOf, objectOf, textOf } from '../../base/foreign-json.ts';
import { compareStream, type Difference } from './compare-stream.ts';
import type { Login } from './login.ts';
import { removesMessages } from './missing-messages.ts';
import { readContents, readDescription, type SavedContents } from './saved-contents.ts';

export interface Target {
  readonly login: Login;
  readonly stream: string;
  readonly folder: string;
}

/** The CLI 0.5.0 says this, and later ones say it of a nats-server before 2.15. */
export const memoryRefusal = /memory streams/i;
export const memoryAdvice =
  'streams in memory need the nats CLI 0.5.1 or later, and tnatsd or nats-server 2.15';

/** The servers free the name of an interrupted restore within this time. */
const nameFreeMs = 45_000;
/** After the last chunk, the servers are expected to be at least this fast. */
const slowest = { bytesPerMs: 2000, messagesPerMs: 10, msPerConsumer: 100 } as const;
/** The CLI itself waits this long for the response to the last chunk. */
const lastChunkMsMax = 3_600_000;

/** Resolves with false if the stream has appeared meanwhile, as it does when an interrupted restore had sent everything. */
export async function restoreStream(
  target: Target,
  replicas: number | undefined,
): Promise<boolean> {
  const { login, folder } = target;
  const flags = ['--no-progress', ...(replicas === undefined ? [] : [`--replicas=${replicas}`])];
  const limit = { ms: await lastChunkMs(target), from: /server will now restore/ };
  const endMs = performance.now() + nameFreeMs;
  for (;;) {
    try {
      await login.transfer(['backup', 'restore', 'stream', ...flags, folder], limit);
      return true;
    } catch (error) {
      const text = errorText(error);
      if (/^Stream .* already exist/.test(text)) return false;
      if (memoryRefusal.test(text)) throw new Error(memoryAdvice);
      if (!text.includes('name already in use') || performance.now() > endMs) throw error;
      await pause(1000);
    }
  }
}

async function lastChunkMs({ login, folder }: Target): Promise<number> {
  const { state } = await readDescription(folder);
  const workMs =
    countOf(state.bytes) / slowest.bytesPerMs +
    countOf(state.messages) / slowest.messagesPerMs +
    countOf(state.consumer_count) * slowest.msPerConsumer;
  return Math.min(lastChunkMsMax, 2 * login.timeoutMs + workMs);
}

/**
 * The server changes only those consumers whose own number of replicas the stream does not allow. This also continues an
 * interrupted command, so it leaves a stream with another number alone, and consumers that were added or scaled since.
 */
export async function scaleConsumers(
  { login, stream, folder }: Target,
  replicas: number,
): Promise<void> {
  const info = await whenAvailable(login, () => login.api(`STREAM.INFO.${stream}`));
  if (objectOf(info.config).num_replicas !== replicas) return;
  let saved: SavedContents | undefined;
  for (const { name, config } of await whenAvailable(login, () => login.consumerInfos(stream))) {
    const { durable_name, num_replicas } = objectOf(config);
    if (!durable_name || !num_replicas || num_replicas === replicas) continue;
    saved ??= await readContents(folder);
    if (saved.consumers.get(textOf(name))?.config.num_replicas !== num_replicas) continue;
    await whenAvailable(login, () =>
      login.api(`CONSUMER.CREATE.${stream}.${textOf(name)}`, {
        stream_name: stream,
        action: 'update',
        config: { ...objectOf(config), num_replicas: replicas },
      }),
    );
  }
}

export async function differencesOf({ login, stream, folder }: Target): Promise<Difference[]> {
  const consumers = await whenAvailable(login, () => login.consumerInfos(stream));
  const info = await whenAvailable(login, () => login.api(`STREAM.INFO.${stream}`));
  const live = { info, consumers, nowMs: Date.parse(textOf(info.ts)) || Date.now() };
  const state = objectOf(info.state);
  const saved = await readContents(folder, countOf(state.first_seq));
  // The list of gaps can be long, so it is only fetched if it decides the result.
  if (state.num_deleted && state.last_seq !== saved.lastSequence && !removesMessages(saved, live)) {
    const detailed = await login.api(`STREAM.INFO.${stream}`, { deleted_details: true });
    state.deleted = objectOf(detailed.state).deleted;
  }
  return [...compareStream(saved, live)];
}

/** A group may be electing a leader, for example after its consumers were scaled. */
export async function whenAvailable<T>(login: Login, ask: () => Promise<T>): Promise<T> {
  const endMs = performance.now() + login.timeoutMs;
  for (;;) {
    try {
      return await ask();
    } catch (error) {
      if (!/respond|unavailable/.test(errorText(error)) || performance.now() > endMs) throw error;
      await pause(1000);
    }
  }
}
