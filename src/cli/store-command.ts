import { dirname, resolve } from 'node:path';
import { errorText } from '../base/error-text.ts';
import { friendlyBytes } from '../base/friendly-bytes.ts';
import { defaultOptions } from '../options/default-options.ts';
import { processConfigFile } from '../options/process-config.ts';
import { type Logger, silentLogger } from '../platform/logger.ts';
import { nodePlatform } from '../platform/node/node.ts';
import { nodeConfigFiles } from '../platform/node/node-config-files.ts';
import { storeDirectory } from '../server/jetstream/jetstream-start.ts';
import { type CommandLine, expectWords, UsageError } from './command-line.ts';
import { foldStore } from './fold-store.ts';
import { print } from './print.ts';
import { type QuarantineEntry, StoreFolder } from './store-folder.ts';

/* `tnatsd store`: what an operator does to a store directory without a server. */

/** The words that a subcommand takes, if it takes any. */
const wanted: Record<string, [count: number | 'some', what: string]> = {
  restore: [1, 'one entry'],
  delete: ['some', 'entries'],
  detach: [2, 'an account and a stream'],
};

const lines: Logger = {
  ...silentLogger,
  error: (message) => print(2, `${message}\n`),
};

/** Runs the command; resolves to the exit code. */
export async function storeCommand(line: CommandLine): Promise<number> {
  const { verb, flags } = line;
  const [count, what] = wanted[verb] ?? [0];
  expectWords(line, count, what);
  const [directory = '', configFile = ''] = [flags.get('store_dir'), flags.get('config')];
  if (directory === '' && configFile === '')
    throw new UsageError('specify the store directory with -sd <dir>');
  try {
    if (verb === 'fold') return await fold(directory, configFile);
    await manage(new StoreFolder(nodePlatform(), resolve(directory)), line);
    return 0;
  } catch (error) {
    print(2, `tnatsd store ${verb}: ${errorText(error)}\n`);
    return 1;
  }
}

async function manage(store: StoreFolder, { verb, flags, words }: CommandLine): Promise<void> {
  const [first = '', second = ''] = words;
  switch (verb) {
    case 'list':
      return print(1, tableOf(await store.list()));
    case 'restore': {
      const { path, replaced, wasRestored } = await store.restore(first, flags.has('replace'));
      if (wasRestored) return print(1, `An earlier command has restored it to ${path}\n`);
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
      const offered = (await store.adopt(flags.has('leave-cluster'))).map(
        (label) => `Stream '${label}' is marked for adoption by the cluster.\n`,
      );
      return print(1, `${offered.join('')}Now start the server as a member of the cluster.\n`);
    }
    case 'detach':
      return print(
        1,
        `Stream '${first} > ${await store.detach(first, second)}' now belongs to no cluster.\n`,
      );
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
