/**
 * Restores a copy from the quarantine although another stream has its name. Its server sends it as a backup into a temporary folder,
 * and from there it takes the way of every backup. The copy stays in the quarantine.
 */
import { rmSync } from 'node:fs';
import { mkdtemp, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { errorText } from '../../base/error-text.ts';
import { countOf, type Json, listOf, objectOf } from '../../base/foreign-json.ts';
import { goJson } from '../../base/go-json.ts';
import { shellWord } from '../../base/shell-word.ts';
import { bucketFolderPrefix } from '../../jetstream/recovery/recovery-protocol.ts';
import type { CopyReport } from '../../jetstream/replication/check/copy-report.ts';
import { counted, sizeText } from '../../monitor/findings/wording.ts';
import { restoreTemporary } from '../backup/restore-backup.ts';
import { receiveArchive } from '../backup/save-archive.ts';
import { descriptionName, readContents } from '../backup/saved-contents.ts';
import { parseExactly } from '../client/exact-json.ts';
import { askServer, labelOf } from '../client/named-stream.ts';
import { type OnProgress, say, withProgress } from '../terminal.ts';
import type { Destination } from './bring-stream.ts';
import { entriesOf } from './converted-archive.ts';

export const flagsOfCopy = ({ server, entry }: CopyReport): string =>
  `--server ${shellWord(server)} --entry '${entry}'`;

/** With `newName` it makes a stream of that name, and otherwise it adds the messages to the stream that exists. */
export async function restoreBeside(
  to: Destination,
  copy: CopyReport,
  newName: string | undefined,
): Promise<void> {
  const { login, stream, replicas } = to;
  const label = labelOf(to);
  const errors = await inTemporaryFolder(async (folder) => {
    const { config, loss } = await withProgress(
      `Reading ${label} from ${copy.server}`,
      (onProgress) => fetchCopy(to, copy, folder, onProgress),
    );
    const { account, domain } = login;
    const hasSources = listOf(config.sources).length > 0;
    const saved = { account, domain, hasDomainFolder: false, stream, hasSources, files: {} };
    const ifUsed = newName === undefined ? 'append' : 'compare';
    const failures = await restoreTemporary(
      { ...saved, login, label, folder, sourceFlags: flagsOfCopy(copy) },
      { path: folder, only: stream, newName, replicas, ifUsed, isPartial: true },
    );
    return loss === undefined ? failures : [...failures, loss];
  });
  if (errors.length > 0) throw new Error(errors.join('\n'));
  const isFromBucket = copy.entry.includes(`/${bucketFolderPrefix}`);
  if (isFromBucket)
    say(
      `The copy from the bucket stays in the quarantine of ${copy.server}. When you will not repeat this restore, remove it with "tnatsd store delete -sd <dir> '${copy.entry}'", and its objects with "tnatsd offload discard".`,
    );
  say(`The restore of ${copy.entry} is finished.`);
}

/** The folder has the messages in plain text, so it is also removed when the operator ends the command. */
async function inTemporaryFolder<Result>(
  work: (folder: string) => Promise<Result>,
): Promise<Result> {
  const folder = await mkdtemp(join(tmpdir(), 'tnatsd-restore-'));
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
  const remove = (): void => {
    for (const signal of signals) process.off(signal, end);
    rmSync(folder, { recursive: true, force: true });
  };
  const end = (signal: NodeJS.Signals): void => {
    remove();
    process.kill(process.pid, signal);
  };
  for (const signal of signals) process.on(signal, end);
  try {
    return await work(folder);
  } finally {
    remove();
  }
}

/** Resolves with the configuration of the copy, and with an error if it lacks messages. */
async function fetchCopy(
  to: Destination,
  { server, entry, created }: CopyReport,
  folder: string,
  onProgress: OnProgress,
): Promise<{ config: Json; loss: string | undefined }> {
  let bytes = 0;
  const { config } = await receiveArchive(
    { login: to.login, folder },
    (deliver_subject) => askServer(to, { action: 'send', server, entry, deliver_subject }),
    (chunk) => onProgress(sizeText((bytes += chunk.length))),
  ).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOSPC') throw error;
    throw new Error(`${errorText(error)}: set TMPDIR to a folder with room for the stream`);
  });
  const state = await stateIn(folder);
  const path = join(folder, descriptionName);
  await writeFile(path, goJson({ config, state, tnatsd_created: created }));
  const { messages } = await readContents(folder);
  const lost = countOf(state.messages) - messages + listOf(objectOf(state.lost).msgs).length;
  const loss = `the copy on ${server} is damaged, and lacks at least ${counted(lost, 'message')}`;
  return { config: objectOf(config), loss: lost > 0 || state.lost ? loss : undefined };
}

async function stateIn(folder: string): Promise<Json> {
  for await (const [first] of entriesOf(folder)) if (first) return parseExactly(first.payload);
  throw new Error('the server has sent an empty archive');
}
