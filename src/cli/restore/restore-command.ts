/** `tnatsd restore`: brings one stream into a running server or cluster, from the quarantine, a backup or the bucket. */

import { resolve } from 'node:path';
import { isAssetName } from '../../jetstream/config/asset-names.ts';
import { restoreBackup } from '../backup/restore-backup.ts';
import { jobOnStream, labelOf } from '../client/named-stream.ts';
import { type CommandLine, countFlag, UsageError } from '../command-line.ts';
import { restoreSources } from '../command-rows.ts';
import { checkedId, restoreRequestOf } from '../offload/restore/restore-flags.ts';
import { runJob, say } from '../terminal.ts';
import type { Destination } from './bring-stream.ts';
import { locateCopies, printCopies } from './find-copies.ts';
import { restoreFromHistory } from './from-bucket.ts';
import { type CopyDestination, fromQuarantine, restoreCopy } from './restore-copy.ts';

/** Resolves with its errors. */
type Restore = (to: CopyDestination) => Promise<string[]>;

const parsers = { quarantine: quarantineRestore, backup: backupRestore, bucket: bucketRestore };

export function restoreCommand(line: CommandLine, program: string): Promise<number> {
  const source = (['backup', 'bucket'] as const).find((one) => line.flags.has(one)) ?? 'quarantine';
  for (const [other, { flags }] of Object.entries(restoreSources)) {
    const foreign = other === source ? undefined : flags.find(({ name }) => line.flags.has(name));
    if (foreign !== undefined)
      throw new UsageError(
        `the flag "${foreign.name}" does not apply to a restore from the ${source}`,
      );
  }
  const [newName, appends] = [line.flags.get('as'), line.flags.has('append')];
  if (newName !== undefined && appends) throw new UsageError('use either --as or --append');
  if (newName !== undefined && !isAssetName(newName))
    throw new UsageError(`"${newName}" cannot be the name of a stream`);
  const [restore, replicas] = [parsers[source](line), countFlag(line, 'replicas')];
  return runJob(
    program,
    jobOnStream(line, (named) => restore({ ...named, replicas, newName, appends })),
  );
}

function quarantineRestore({ flags }: CommandLine): Restore {
  if (flags.has('list')) return listCopies;
  const server = flags.get('server');
  if (server?.includes('://'))
    throw new UsageError(
      '--server takes the name of a server that has a copy: pass a URL with --context',
    );
  return async (given) => {
    say(given.login.serverText);
    const found = await locateCopies(given);
    const to = { ...given, stream: found.stream };
    await restoreCopy(to, found, fromQuarantine(to, flags.get('entry'), server));
    return [];
  };
}

async function listCopies(to: Destination): Promise<string[]> {
  const { copies } = await locateCopies(to);
  if (copies.length > 0) printCopies(copies);
  else say(`No server has a copy of ${labelOf(to)} in its quarantine.`);
  return [];
}

function backupRestore({ flags }: CommandLine): Restore {
  const path = resolve(flags.get('backup') ?? '');
  return ({ login, stream: only, replicas, newName, appends }) =>
    restoreBackup(
      { path, only, newName, replicas, ifUsed: appends ? 'append' : 'compare', isPartial: true },
      { logins: [login], errors: [] },
    );
}

function bucketRestore(line: CommandLine): Restore {
  const { flags } = line;
  const configFile = flags.get('config');
  if (configFile === undefined)
    throw new UsageError(
      '--bucket needs the configuration file of the server: pass it with -c <file>',
    );
  const request = restoreRequestOf(line, flags.has('id') ? checkedId(flags.get('id')) : '');
  return async (to) => {
    say(to.login.serverText);
    await restoreFromHistory(to, configFile, request);
    return [];
  };
}
