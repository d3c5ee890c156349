/** Receives the snapshot of a stream, and writes the two files that the `nats` CLI writes for it. */
import { mkdir, open, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { NatsConnection, Subscription } from '@nats-io/transport-node';
import { errorText } from '../../base/error-text.ts';
import { countOf, type Json, listOf, objectOf, textOf } from '../../base/foreign-json.ts';
import { goJson } from '../../base/go-json.ts';
import { metDamage } from '../../jetstream/backup/send-snapshot.ts';
import { lossText } from '../../jetstream/stream/damage-mark.ts';
import { sizeText, spanText } from '../../monitor/findings/wording.ts';
import { nodeTimers } from '../../platform/node/node-timers.ts';
import { retry } from '../../platform/retry.ts';
import { connectionLost, permissionError } from '../client/client-errors.ts';
import type { Login } from '../client/login.ts';
import type { OnProgress } from '../terminal.ts';
import { ArchiveHead } from './archive-head.ts';
import { descriptionName, readContents } from './saved-contents.ts';

const archiveNames = { current: 'stream.arc.s2', before215: 'stream.tar.s2' };
const chunkBytes = 128 << 10;
const heartbeatCode = 100;
const repeatsAfterDamage = 3;

export interface SnapshotPace {
  /** How much the server may send ahead. Undefined: its default. */
  readonly windowBytes: number | undefined;
  /** Called with the stream's last sequence, perhaps several times, when nothing that happens later can get into the archive. */
  onFixed(lastSequence: number): void;
}

interface Saved {
  readonly hasPositions: boolean;
  /** See `SavedStream`. */
  readonly loss: string | undefined;
}

/**
 * Rejects unless the archive on disk can be read to its end. A transfer that meets damage is repeated, to get all messages from another
 * replica, or else the remaining ones.
 */
export function saveArchive(...how: Parameters<typeof saveOnce>): Promise<Saved> {
  let left = repeatsAfterDamage;
  return retry(
    () => saveOnce(...how),
    (error) => errorText(error).includes(metDamage) && left-- > 0 && pause(1000),
  );
}

/** `response` is that to a snapshot request. nats-server lists the lost sequences in the state. */
export function lossIn({ tnatsd_lost, state }: Json): string | undefined {
  if (tnatsd_lost !== undefined) return textOf(tnatsd_lost) || undefined;
  const lost = listOf(objectOf(objectOf(state).lost).msgs).map(countOf);
  return lost.length === 0 ? undefined : lossText(lost.map((one) => ({ first: one, last: one })));
}

async function saveOnce(
  { login, stream, folder }: { login: Login; stream: string; folder: string },
  pace: SnapshotPace,
  onProgress: OnProgress,
): Promise<Saved> {
  const { created } = await login.insist(`STREAM.INFO.${stream}`);
  const ask = (deliver_subject: string): Promise<Json> =>
    login.exactApi(`STREAM.SNAPSHOT.${stream}`, {
      deliver_subject,
      chunk_size: chunkBytes,
      window_size: pace.windowBytes,
    });
  const fix = (state: unknown): void => pace.onFixed(countOf(objectOf(state).last_seq));
  let head: ArchiveHead | undefined;
  let bytes = 0;
  const saved = await receiveArchive({ login, folder }, ask, (chunk, response) => {
    head ??= new ArchiveHead(objectOf(response.config).retention);
    head.push(chunk);
    if (head.isFixed) fix(response.state);
    onProgress(sizeText((bytes += chunk.length)));
  });
  const { config, state } = saved;
  fix(state);
  await writeFile(
    join(folder, descriptionName),
    goJson({ config, state, tnatsd_created: created }, 2),
  );
  onProgress('validating');
  const { listsMessages, hasPositions = false } = await readContents(folder);
  if (!listsMessages)
    await rename(join(folder, archiveNames.current), join(folder, archiveNames.before215));
  return { hasPositions, loss: lossIn(saved) };
}

/** `ask` has a server send an archive to a subject. This writes it into the folder, and resolves with the response to `ask`. */
export async function receiveArchive(
  { login, folder }: { login: Login; folder: string },
  ask: (deliverSubject: string) => Promise<Json>,
  onReceived: (chunk: Buffer, response: Json) => void,
): Promise<Json> {
  await mkdir(folder, { recursive: true, mode: 0o700 });
  const file = await open(join(folder, archiveNames.current), 'w', 0o600);
  return receiveChunks(login, ask, async (chunk, response) => {
    await file.appendFile(chunk);
    onReceived(chunk, response);
  }).finally(() => file.close());
}

/** The same without a file. */
export async function receiveChunks(
  login: Login,
  ask: (deliverSubject: string) => Promise<Json>,
  onReceived: (chunk: Buffer, response: Json) => Promise<void> | void,
): Promise<Json> {
  const connection = await login.connected();
  const chunks = connection.subscribe(login.newInbox());
  try {
    const response = await ask(chunks.getSubject());
    await receive({ login, connection, chunks }, (chunk) => onReceived(chunk, response));
    return response;
  } finally {
    chunks.unsubscribe();
  }
}

interface Transfer {
  readonly login: Login;
  readonly connection: NatsConnection;
  readonly chunks: Subscription;
}

/** A chunk is acknowledged when it is written, so the window of the server limits what waits in memory. */
async function receive(
  { login, connection, chunks }: Transfer,
  onReceived: (chunk: Buffer) => Promise<void> | void,
): Promise<void> {
  let isSilent = false;
  const giveUp = (): void => {
    isSilent = true;
    chunks.unsubscribe();
  };
  let silence = nodeTimers.after(login.timeoutMs, giveUp);
  try {
    for await (const chunk of chunks) {
      silence.clear();
      const { code = 0, description = '' } = chunk.headers ?? {};
      if (code >= 300) throw new Error(`the server has ended the transfer: ${description}`);
      if (chunk.data.length > 0) {
        await onReceived(Buffer.from(chunk.data.buffer, chunk.data.byteOffset, chunk.data.length));
        if (!connection.isClosed()) chunk.respond();
      } else if (code !== heartbeatCode) return;
      silence = nodeTimers.after(login.timeoutMs, giveUp);
    }
    if (!isSilent) throw connectionLost();
    throw new Error(`the server did not respond for ${spanText(login.timeoutMs)}`);
  } catch (error) {
    // A small backup succeeds without acknowledgements, and the server ends a large one.
    throw permissionError(error) ?? login.denial ?? error;
  } finally {
    silence.clear();
  }
}
