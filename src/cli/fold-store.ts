/**
 * After a crash, what was committed is in the journal beside the files. A start of tnatsd replays it; here a server
 * without any listener does so and stops in order. So everything is there that nats-server looks for, its index first of
 * all: without one it counts anew what a stream may keep, and can remove too much.
 */
import { systemAccountName } from '../account/account.ts';
import { configuredKeys } from '../jetstream/local/configured-keys.ts';
import { defaultOptions } from '../options/default-options.ts';
import { unlimitedAccountJetStream } from '../options/rows/account-jetstream-block.ts';
import { emptyAccount } from '../options/rows/account-rows.ts';
import type { JetStreamOptions, Options } from '../options/types.ts';
import type { Logger } from '../platform/logger.ts';
import type { Platform } from '../platform/platform.ts';
import { ProgramServer } from '../server/program-server.ts';
import { journalDirectoryName } from '../store/commit/open-committer.ts';
import { findAccounts } from '../store/consumer/find-stores.ts';
import { isStoreLocked } from '../store/keys/check-keys.ts';
import { NodeNetwork } from '../transport/node-network.ts';

export interface FoldParts {
  readonly platform: Platform;
  /** Hears what cannot be read. */
  readonly logger: Logger;
  /** As `store_dir` has it. */
  readonly storeDir: string;
  /** Of an encrypted store. */
  readonly encryption: Pick<JetStreamOptions, 'key' | 'oldKey' | 'cipher'>;
}

/** What became of the journal; `left`: some of it is for consumers that could not be read. */
export type Folded = 'done' | 'nothing' | 'left';

/** Rejects with what keeps a server from starting there. */
export async function foldStore(parts: FoldParts): Promise<Folded> {
  const { logger, platform, storeDir } = parts;
  const directory = `${storeDir}/jetstream`;
  const journal = `${directory}/${journalDirectoryName}`;
  if (!platform.disk.existsSync(directory)) throw new Error(`no such directory: ${directory}`);
  if (!platform.disk.existsSync(journal)) return 'nothing';
  const accounts = await findAccounts(platform.disk, directory);
  const keys = configuredKeys(parts.encryption);
  if (await isStoreLocked(platform.disk, directory, keys)) {
    throw new Error(
      keys === undefined
        ? 'the store is encrypted: specify its configuration file with -c'
        : 'the store is encrypted with a different key than the one in the configuration file',
    );
  }
  const options = optionsFor(parts, accounts);
  const program = new ProgramServer({
    options,
    logger,
    platform,
    network: new NodeNetwork(),
    pid: process.pid,
    reread: () => options,
    configureLog() {},
  });
  try {
    await program.open();
  } finally {
    await program.shutdown();
  }
  return platform.disk.existsSync(journal) ? 'left' : 'done';
}

/** Every account that has streams may keep them. */
function optionsFor({ encryption, storeDir }: FoldParts, accounts: readonly string[]): Options {
  const options = defaultOptions();
  options.dontListen = true;
  options.onlyFolds = true;
  options.storeDir = storeDir;
  Object.assign(options.jetstream, encryption, { enabled: true });
  options.accounts = accounts
    .filter((name) => name !== systemAccountName)
    .map((name) => ({ ...emptyAccount(name), jetstream: unlimitedAccountJetStream() }));
  return options;
}
