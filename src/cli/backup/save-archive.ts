/** Receives the snapshot of a stream, and writes the two files that the `nats` CLI writes for it. */
import { type FileHandle, mkdir, open, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { NatsConnection, Subscription } from '@nats-io/transport-node';
import { countOf, objectOf } from '../../base/foreign-json.ts';
import { goJson } from '../../base/go-json.ts';
import { sizeText, spanText } from '../../monitor/findings/wording.ts';
import { nodeTimers } from '../../platform/node/node-timers.ts';
import { connectionLost, permissionError } from '../client/client-errors.ts';
import type { Login } from '../client/login.ts';
import type { OnProgress } from '../terminal.ts';
import { ArchiveHead } from './archive-head.ts';
import { descriptionName, readContents } from './saved-contents.ts';

const archiveNames = { current: 'stream.arc.s2', before215: 'stream.tar.s2' };
const chunkBytes = 128 << 10;

export interface SnapshotPace {
  /** How much the server may send ahead. Undefined: its default. */
  readonly windowBytes: number | undefined;
  /** Called with the stream's last sequence, perhaps several times, when nothing that happens later can get into the archive. */
  onFixed(lastSequence: number): void;
}

/** Rejects unless the archive on disk can be read to its end. */
export async function saveArchive(
  { login, stream, folder }: { login: Login; stream: string; folder: string },
  pace: SnapshotPace,
  onProgress: OnProgress,
): Promise<{ hasPositions: boolean }> {
  await mkdir(folder, { recursive: true, mode: 0o700 });
  const path = join(folder, archiveNames.current);
  const connection = await login.connected();
  const file = await open(path, 'w', 0o600);
  const chunks = connection.subscribe(login.newInbox());
  try {
    const request = {
      deliver_subject: chunks.getSubject(),
      chunk_size: chunkBytes,
      window_size: pace.windowBytes,
    };
    const { created } = await login.insist(`STREAM.INFO.${stream}`);
    const { config, state } = await login.exactApi(`STREAM.SNAPSHOT.${stream}`, request);
    const head = new ArchiveHead(objectOf(config).retention);
    const fix = (): void => pace.onFixed(countOf(objectOf(state).last_seq));
    let bytes = 0;
    await receive({ login, connection, chunks }, file, (chunk) => {
      head.push(chunk);
      if (head.isFixed) fix();
      onProgress(sizeText((bytes += chunk.length)));
    });
    fix();
    await writeFile(
      join(folder, descriptionName),
      goJson({ config, state, tnatsd_created: created }, 2),
    );
  } finally {
    chunks.unsubscribe();
    await file.close();
  }
  onProgress('validating');
  const { listsMessages, hasPositions = false } = await readContents(folder);
  if (!listsMessages) await rename(path, join(folder, archiveNames.before215));
  return { hasPositions };
}

interface Transfer {
  readonly login: Login;
  readonly connection: NatsConnection;
  readonly chunks: Subscription;
}

/** A chunk is acknowledged when it is written, so the window of the server limits what waits in memory. */
async function receive(
  { login, connection, chunks }: Transfer,
  file: FileHandle,
  onReceived: (chunk: Buffer) => void,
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
      if (chunk.data.length === 0) return;
      await file.appendFile(chunk.data);
      if (!connection.isClosed()) chunk.respond();
      onReceived(Buffer.from(chunk.data.buffer, chunk.data.byteOffset, chunk.data.length));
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
