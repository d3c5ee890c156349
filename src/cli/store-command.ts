import { basename, dirname, resolve } from 'node:path';
import { errorText } from '../base/error-text.ts';
import { friendlyBytes } from '../base/friendly-bytes.ts';
import { goQuote } from '../base/go-quote.ts';
import { defaultOptions } from '../options/default-options.ts';
import { processConfigFile } from '../options/process-config.ts';
import { type Logger, silentLogger } from '../platform/logger.ts';
import { nodePlatform } from '../platform/node/node.ts';
import { nodeConfigFiles } from '../platform/node/node-config-files.ts';
import { storeDirectory } from '../server/jetstream/jetstream-start.ts';
import { foldStore } from './fold-store.ts';
import { print } from './print.ts';
import { type QuarantineEntry, StoreFolder } from './store-folder.ts';

/* `tnatsd store`: what an operator does to a store directory without a server. */

const usage = `Usage: tnatsd store fold -sd <dir>
       tnatsd store list -sd <dir>
       tnatsd store restore -sd <dir> [--replace] <entry>
       tnatsd store restore --context <context> <entry>
       tnatsd store delete -sd <dir> <entry>...
       tnatsd store detach -sd <dir> <account> <stream>
       tnatsd store adopt -sd <dir> [--leave-cluster]

fold     Applies the journal that a crash left behind to the store files, and removes the journal. nats-server then
         finds all acknowledged data. There is no journal after a clean shutdown.
list     Lists the quarantine: streams, consumers and Raft logs that their cluster does not know, and copies of
         damaged files. Deleted streams are there for the time of keep_deleted, or for 24 hours if the server was down.
restore  Moves a stream or consumer from quarantine back into the store. A restored stream is detached.
         With --context it is "tnatsd restore --entry", which brings a stream into a running server or cluster.
delete   Permanently deletes entries from quarantine.
detach   Detaches a stream from its cluster, so that a standalone server can serve it. If the server starts in a
         cluster, the files are used only if this server has the only replica of the stream with that name.
         Otherwise they are moved to quarantine.
adopt    Marks all streams and consumers for adoption. The next cluster that the server starts in adopts them with
         one replica. A stream is refused if the cluster already has a stream with the same name.

Without --context, only list and delete can be used while a server is running on the directory.

  -sd, --store_dir <dir>    The store directory, as configured (the streams are in <dir>/jetstream)
  -c, --config <file>       fold: the configuration file, for the key of the store, and for its directory without -sd
  --replace                 restore: move an existing stream or consumer with the same name to quarantine
  --leave-cluster           adopt: leave the cluster that the server was a member of
  -h, --help                Show this text
`;

/** How many words each takes beside its flags, and how they are called. */
const commands = {
  fold: { least: 0, most: 0, words: 'no arguments' },
  list: { least: 0, most: 0, words: 'no arguments' },
  restore: { least: 1, most: 1, words: 'one entry' },
  delete: { least: 1, most: Number.POSITIVE_INFINITY, words: 'entries' },
  detach: { least: 2, most: 2, words: 'an account and a stream' },
  adopt: { least: 0, most: 0, words: 'no arguments' },
} as const;
type Command = keyof typeof commands;

interface StoreArgs {
  directory: string;
  configFile: string;
  context?: string;
  words?: string[];
  replaces?: true;
  leavesCluster?: true;
}

type StoreRequest = StoreArgs | { readonly help: true } | { readonly problem: string };

const flags: Record<string, 'directory' | 'configFile' | undefined> = {
  '-sd': 'directory',
  '-store_dir': 'directory',
  '-c': 'configFile',
  '-config': 'configFile',
};

const isCommand = (word: string): word is Command => Object.hasOwn(commands, word);

/** Parses the words after `store`. */
export function parseStoreArgs(args: readonly string[]): StoreRequest {
  const [command, ...rest] = args;
  if (command === undefined || isHelp(command)) return { help: true };
  if (!isCommand(command)) return { problem: `unknown command: store ${goQuote(command)}` };
  const given: StoreArgs = { directory: '', configFile: '' };
  for (let i = 0; i < rest.length; i++) {
    const word = rest[i] ?? '';
    const [flag = '', joined] = word.replace(/^--/, '-').split('=', 2);
    const field = flags[flag];
    if (isHelp(word)) return { help: true };
    if (!word.startsWith('-')) (given.words ??= []).push(word);
    else if (command === 'restore' && /^--?replace$/.test(word)) given.replaces = true;
    else if (command === 'adopt' && /^--?leave-cluster$/.test(word)) given.leavesCluster = true;
    else if (command === 'restore' && flag === '-context')
      given.context = joined === undefined ? (rest[++i] ?? '') : word.slice(word.indexOf('=') + 1);
    else if (field === undefined) return { problem: `flag provided but not defined: ${flag}` };
    else given[field] = joined ?? rest[++i] ?? '';
  }
  const isConfigured = command === 'fold' && given.configFile !== '';
  if (given.context !== undefined && given.replaces)
    return { problem: '--replace needs a stopped server: with --context, delete the stream first' };
  if (given.directory === '' && !isConfigured && given.context === undefined)
    return { problem: 'specify the store directory with -sd <dir>' };
  const { least, most, words } = commands[command];
  const count = given.words?.length ?? 0;
  return count < least || count > most ? { problem: `store ${command} takes ${words}` } : given;
}

function isHelp(word: string): boolean {
  return /^--?h(elp)?$/.test(word);
}

const lines: Logger = {
  ...silentLogger,
  error: (message) => print(2, `${message}\n`),
};

/** Runs the command; resolves to the exit code. */
export async function storeCommand(args: readonly string[]): Promise<number> {
  const request = parseStoreArgs(args);
  if ('help' in request) {
    print(1, usage);
    return 0;
  }
  if ('problem' in request) {
    print(2, `${request.problem}\n${usage}`);
    return 2;
  }
  const command = args[0] as Command;
  if (request.context !== undefined) {
    const [entry = ''] = request.words ?? [];
    const { restoreCommand } = await import('./restore/restore-command.ts');
    return restoreCommand(
      [basename(entry), '--entry', entry, '--context', request.context],
      'tnatsd',
    );
  }
  try {
    if (command === 'fold') return await fold(request.directory, request.configFile);
    await manage(command, request);
    return 0;
  } catch (error) {
    print(2, `tnatsd store ${command}: ${errorText(error)}\n`);
    return 1;
  }
}

async function manage(command: Exclude<Command, 'fold'>, args: StoreArgs): Promise<void> {
  const { directory, words = [], replaces = false, leavesCluster = false } = args;
  const [first = '', second = ''] = words;
  const store = new StoreFolder(nodePlatform(), resolve(directory));
  switch (command) {
    case 'list':
      return print(1, tableOf(await store.list()));
    case 'restore': {
      const { path, replaced } = await store.restore(first, replaces);
      print(1, `Restored to ${path}\n`);
      if (replaced === undefined) return;
      const advice = 'If you do not need them, remove that entry with "tnatsd store delete".';
      return print(1, `The replaced files are in quarantine as ${replaced}\n${advice}\n`);
    }
    case 'delete':
      for (const id of words) {
        await store.delete(id);
        print(1, `Deleted ${id}\n`);
      }
      return;
    case 'adopt': {
      const offered = (await store.adopt(leavesCluster)).map(
        (label) => `Stream '${label}' is marked for adoption by the cluster.\n`,
      );
      return print(1, `${offered.join('')}Now start the server as a member of the cluster.\n`);
    }
    case 'detach':
      await store.detach(first, second);
      return print(1, `Stream '${first} > ${second}' now belongs to no cluster.\n`);
  }
}

function tableOf(entries: readonly QuarantineEntry[]): string {
  if (entries.length === 0) return 'Nothing is in quarantine.\n';
  const line = (kind: string, size: string, id: string): string =>
    `${kind.padEnd(8)}  ${size.padStart(10)}  ${id}\n`;
  const rows = entries.map(({ kind, bytes, id }) => line(kind, friendlyBytes(bytes), id));
  return line('KIND', 'SIZE', 'ENTRY') + rows.join('');
}

async function fold(directory: string, configFile: string): Promise<number> {
  const configured = defaultOptions();
  if (configFile !== '') processConfigFile(configFile, nodeConfigFiles, configured);
  const { key, oldKey, cipher } = configured.jetstream;
  const encryption = { key, oldKey, cipher };
  const platform = nodePlatform();
  const configuredStore = storeDirectory(configured, platform.machine);
  const storeDir = resolve(directory || dirname(configuredStore));
  // A service runs this after every stop, also of a server without JetStream.
  const hasNoStore = directory === '' && !platform.disk.existsSync(configuredStore);
  const folded = hasNoStore
    ? 'nothing'
    : await foldStore({ platform, logger: lines, storeDir, encryption });
  if (folded === 'left') {
    print(
      2,
      'Some consumer changes could not be applied, because the consumers cannot be read. These changes remain in the journal.\n',
    );
    return 1;
  }
  const done = folded === 'done';
  print(1, done ? 'The journal was applied to the store files.\n' : 'There is no journal.\n');
  return 0;
}
