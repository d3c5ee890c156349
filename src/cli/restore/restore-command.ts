/** `tnatsd restore`: brings one stream into a running server or cluster, from the quarantine, a backup or the bucket. */
import { resolve } from 'node:path';
import { restoreBackup } from '../backup/restore-backup.ts';
import { jobOnStream, labelOf } from '../client/named-stream.ts';
import { type CommandLine, countFlag, parseCommandLine } from '../command-line.ts';
import {
  bucketFlags,
  bucketFlagsUsage,
  checkedId,
  restoreRequestOf,
} from '../offload/restore/restore-flags.ts';
import { type Job, runJob, say } from '../terminal.ts';
import type { Destination } from './bring-stream.ts';
import { findCopies, printCopies } from './find-copies.ts';
import { fromBucket } from './from-bucket.ts';
import { fromQuarantine, restoreCopy } from './restore-copy.ts';

/** Resolves with its errors. */
type Restore = (to: Destination) => Promise<string[]>;

const usageOf = (program: string): string => `Usage: ${program} restore [options] <stream>
       ${program} restore [options] <stream> --backup <dir>
       ${program} restore [options] <stream> --bucket -c <file>

Brings a stream back into a running server or cluster. It replaces a stream of that name only if that
one never had a message. Repeat the command to continue an interrupted restore.
    --context <context>     A context of the nats CLI, a context file or a URL, for the account of the
                            stream (default: the selected context)
    --replicas <count>      Give the stream this many replicas, instead of as many as it had
    --timeout <time>        How long to wait for a server (default: 30s), or for the bucket (default: 1m)

By default the stream comes from the quarantine of the servers, where keep_deleted puts deleted streams.
    --list                  Only show the copies that the servers have
    --server <name>         Use a copy on this server
    --entry <entry>         Use this copy, instead of the best one of the stream that was deleted last

--backup takes one backup of "${program} backup create", or the newest complete one in <dir>.

--bucket copies an offloaded stream from its bucket. Run it beside one of the servers, as its user.
    -c, --config <file>     The configuration file of that server
    --id <id>               The history to restore, if "${program} offload list" shows several
${bucketFlagsUsage}

Exit code: 0 success, 1 failure, 2 the command is wrong.
`;

const shared = ['context', 'replicas', 'timeout'];
const sources = {
  quarantine: { switches: ['list'], valued: ['server', 'entry'], parse: quarantineRestore },
  backup: { switches: [], valued: ['backup'], parse: backupRestore },
  bucket: {
    switches: ['bucket', ...bucketFlags.switches],
    valued: ['c', 'config', 'id', ...bucketFlags.valued],
    parse: bucketRestore,
  },
};

export function restoreCommand(args: readonly string[], program: string): Promise<number> {
  return runJob(args, program, usageOf(program), jobOf);
}

function jobOf(args: readonly string[]): Job {
  const all = Object.values(sources);
  const line = parseCommandLine(args, {
    switches: all.flatMap(({ switches }) => switches),
    valued: [...shared, ...all.flatMap(({ valued }) => valued)],
  });
  const name = (['backup', 'bucket'] as const).find((one) => line.flags.has(one)) ?? 'quarantine';
  const { switches, valued, parse } = sources[name];
  for (const flag of line.flags.keys()) {
    if (![...shared, ...switches, ...valued].includes(flag))
      throw new Error(`the flag "${flag}" does not apply to a restore from the ${name}`);
  }
  const [restore, replicas] = [parse(line), countFlag(line, 'replicas')];
  return jobOnStream(line, ({ login, stream }) => restore({ login, stream, replicas }));
}

function quarantineRestore({ flags }: CommandLine): Restore {
  if (flags.has('list')) return listCopies;
  return (to) =>
    restoreCopy(to, fromQuarantine(to, flags.get('entry'), flags.get('server'))).then(() => []);
}

async function listCopies(to: Destination): Promise<string[]> {
  const { copies } = await findCopies(to);
  if (copies.length > 0) printCopies(copies);
  else say(`No server has a copy of ${labelOf(to)} in its quarantine.`);
  return [];
}

function backupRestore({ flags }: CommandLine): Restore {
  const path = resolve(flags.get('backup') ?? '');
  return ({ login, stream: only, replicas }) =>
    restoreBackup(
      { path, only, replicas, isPartial: true, skipsExisting: true },
      { logins: [login], errors: [] },
    );
}

function bucketRestore(line: CommandLine): Restore {
  const { flags } = line;
  const configFile = flags.get('c') ?? flags.get('config');
  if (configFile === undefined)
    throw new Error('--bucket needs the configuration file of the server: pass it with -c <file>');
  const request = restoreRequestOf(line, flags.has('id') ? checkedId(flags.get('id')) : '');
  return (to) => restoreCopy(to, fromBucket(to, configFile, request)).then(() => []);
}
