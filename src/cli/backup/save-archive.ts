/** Receives the snapshot of a stream, and writes the two files that the `nats` CLI writes for it. */
import { type FileHandle, mkdir, open, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { NatsConnection, Subscription } from '@nats-io/transport-node';
import { countOf, type Json, objectOf } from '../../base/foreign-json.ts';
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
const heartbeatCode = 100;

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
  const { config, state } = await receiveArchive({ login, folder }, ask, (chunk, response) => {
    head ??= new ArchiveHead(objectOf(response.config).retention);
    head.push(chunk);
    if (head.isFixed) fix(response.state);
    onProgress(sizeText((bytes += chunk.length)));
  });
  fix(state);
  await writeFile(
    join(folder, descriptionName),
    goJson({ config, state, tnatsd_created: created }, 2),
  );
  onProgress('validating');
  const { listsMessages, hasPositions = false } = await readContents(folder);
  if (!listsMessages)
    await rename(join(folder, archiveNames.current), join(folder, archiveNames.before215));
  return { hasPositions };
}

/** `ask` has a server send an archive to a subject. This writes it into the folder, and resolves with the response to `ask`. */
export async function receiveArchive(
  { login, folder }: { login: Login; folder: string },
  ask: (deliverSubject: string) => Promise<Json>,
  onReceived: (chunk: Buffer, response: Json) => void,
): Promise<Json> {
  await mkdir(folder, { recursive: true, mode: 0o700 });
  const connection = await login.connected();
  const file = await open(join(folder, archiveNames.current), 'w', 0o600);
  const chunks = connection.subscribe(login.newInbox());
  try {
    const response = await ask(chunks.getSubject());
    await receive({ login, connection, chunks }, file, (chunk) => onReceived(chunk, response));
    return response;
  } finally {
    chunks.unsubscribe();
    await file.close();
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
      if (chunk.data.length > 0) {
        await file.appendFile(chunk.data);
        if (!connection.isClosed()) chunk.respond();
        onReceived(Buffer.from(chunk.data.buffer, chunk.data.byteOffset, chunk.data.length));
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
