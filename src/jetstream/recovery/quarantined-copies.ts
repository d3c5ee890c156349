/** Finds and describes the copies of one stream in this server's quarantine. An account sees only its own. */
import { errorText } from '../../base/error-text.ts';
import { rfc3339 } from '../../base/rfc3339.ts';
import { foldersIn } from '../../platform/files/read-if-there.ts';
import type { FileStoreParts } from '../../store/file/store-parts.ts';
import { readStreamMeta } from '../../store/file/stream-meta.ts';
import { storeNames, streamFolders } from '../../store/format/meta-files.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import type { JsAccount } from '../local/js-account.ts';
import { decodeDefinition } from '../local/recover-account.ts';
import type { CopyReport } from '../replication/check/copy-report.ts';
import { orphansFolder } from '../replication/quarantine.ts';
import { replicaFile } from '../stream/replica-file.ts';
import { deletedAtMs, deletedNote, leavingFolder } from './deleted-folder.ts';
import { wantedReplicasKey } from './recovery-protocol.ts';

type QuarantinedCopy = Omit<CopyReport, 'server' | 'state' | 'leads'>;

/** A response describes this many copies at most, and the last deleted one is among them. */
const copiesMax = 50;
const consumersMax = 200;

export async function findEntries(account: JsAccount, name: string): Promise<string[]> {
  const { disk } = account.host;
  const root = `${account.js.storeDir}.quarantine`;
  const entries: string[] = [];
  for (const folder of await foldersIn(disk, `${root}/${orphansFolder}`)) {
    for (const kind of folder === leavingFolder ? [] : streamFolders) {
      const entry = `${orphansFolder}/${folder}/${account.directory}/${kind}/${name}`;
      const has = async (file: string): Promise<boolean> =>
        (await disk.stat(`${root}/${entry}/${file}`)) !== undefined;
      if ((await has(storeNames.meta)) && !(await has(storeNames.unfinished))) entries.push(entry);
    }
  }
  return entries;
}

/** Only what is listed can be named, so no entry leads to another account or out of the quarantine. */
export async function checkEntry(account: JsAccount, name: string, entry: string): Promise<void> {
  if (!(await findEntries(account, name)).includes(entry))
    throw new Error(`the quarantine of ${account.host.serverName} has no such copy of the stream`);
}

/** The folder of `strays` in which an entry lies. */
export const folderOf = (entry: string): string => entry.split('/')[1] ?? '';

export function partsOf(account: JsAccount, name: string, entry: string): FileStoreParts {
  return { ...account.storeParts(name), directory: `${account.js.storeDir}.quarantine/${entry}` };
}

/** The configuration has the number of replicas that the stream had, also after an interrupted restore. */
export async function readDefinition(
  parts: FileStoreParts,
): Promise<{ config: StreamConfig; createdNs: bigint }> {
  const json = await readStreamMeta(parts);
  if (json === undefined) throw new Error(`${storeNames.meta} is missing`);
  const { config, createdNs } = decodeDefinition(json);
  if (config.name !== parts.name) throw new Error(`its files are those of ${config.name}`);
  config.num_replicas = Number(config.metadata?.get(wantedReplicasKey)) || config.num_replicas;
  config.metadata?.delete(wantedReplicasKey);
  return { config, createdNs };
}

export async function describeCopies(account: JsAccount, name: string): Promise<QuarantinedCopy[]> {
  const copies: QuarantinedCopy[] = [];
  for (const entry of (await findEntries(account, name)).slice(-copiesMax))
    copies.push(await describeCopy(partsOf(account, name, entry), entry));
  return copies;
}

export async function describeCopy(parts: FileStoreParts, entry: string): Promise<QuarantinedCopy> {
  const { disk, directory } = parts;
  let error = '';
  const definition = await readDefinition(parts).catch((cause: unknown) => {
    error = errorText(cause);
    return undefined;
  });
  const note = await deletedNote.read(disk, directory);
  return {
    entry,
    error,
    created: note?.created ?? (definition ? rfc3339(definition.createdNs) : ''),
    replicas: definition?.config.num_replicas ?? 1,
    term: note?.term ?? 0,
    index: note?.index ?? 0,
    isFaulty: note?.isFaulty || (await replicaFile.read(disk, directory)).fault !== undefined,
    deletedMs: deletedAtMs(folderOf(entry)) ?? 0,
    wasAway: note?.wasAway ?? true,
    messages: note?.messages ?? 0,
    lastSequence: note?.lastSequence ?? 0,
    consumers: note?.consumers.slice(0, consumersMax) ?? [],
    consumersInMemory: note?.consumersInMemory.slice(0, consumersMax) ?? [],
  };
}
