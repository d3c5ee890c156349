/**
 * Where a server without `store_dir` keeps its store. nats-server uses the folder for temporary files, and a store that is there stays
 * in use. A new one goes to the volume that the container image names in `TNATSD_STORE_VOLUME`, or else to the user's state folder.
 */
import { accessSync, constants, existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, isAbsolute } from 'node:path';
import { nameHash } from '../../base/name-hash.ts';
import { goTempDir } from '../go-environment.ts';

/** The folders that Linux, macOS and Windows clean up. `TMPDIR` may name a lasting one, as it does in the systemd unit. */
export const isTemporary = (path: string): boolean =>
  /^(?:\/private)?\/(?:var\/folders|dev\/shm|run)\/|[\\/]te?mp[\\/]/i.test(path);

/** Returns `temporaryStore` if that is in use, or there is no better place. */
export function chooseDefaultStore(temporaryStore: string, volume = '', env = process.env): string {
  if (volume === '') return inStateFolder(temporaryStore, env) ?? temporaryStore;
  if (existsSync(temporaryStore)) return temporaryStore;
  const onVolume = `${volume}/jetstream`;
  if (existsSync(onVolume)) return onVolume;
  return !isOnOwnMount(temporaryStore) && isWritableMount(volume) ? onVolume : temporaryStore;
}

function inStateFolder(temporaryStore: string, env: NodeJS.ProcessEnv): string | undefined {
  const state = stateFolder(env);
  if (state === undefined || !isTemporary(temporaryStore)) return undefined;
  const tempDir = goTempDir(env, process.platform);
  // People keep the stores of several servers apart by giving each its own TMPDIR.
  const lasting = `${state}/tnatsd${tempDir === '/tmp' ? '' : `/${nameHash(tempDir)}`}/jetstream`;
  if (hasData(lasting)) return lasting;
  if (hasData(temporaryStore) || isOnOwnMount(temporaryStore)) return undefined;
  // In a container, a volume lasts longer than the home directory.
  const isContainer =
    env.KUBERNETES_SERVICE_HOST || ['/.dockerenv', '/run/.containerenv'].some(existsSync);
  if (isContainer && isWritableMount(tempDir)) return undefined;
  return mayCreate(lasting) ? lasting : undefined;
}

function stateFolder({ XDG_STATE_HOME = '', HOME }: NodeJS.ProcessEnv): string | undefined {
  if (isAbsolute(XDG_STATE_HOME)) return XDG_STATE_HOME;
  try {
    const home = HOME ?? homedir();
    return isAbsolute(home) && existsSync(home) ? `${home}/.local/state` : undefined;
  } catch {
    // The user has no entry in the system's list.
    return undefined;
  }
}

/** A store that may not be read counts too, so that the start fails instead of going on without it. */
function hasData(store: string): boolean {
  try {
    return readdirSync(store).some((name) => !name.startsWith('.'));
  } catch {
    return existsSync(store);
  }
}

function mayCreate(folder: string): boolean {
  if (!existsSync(folder)) return dirname(folder) !== folder && mayCreate(dirname(folder));
  return statSync(folder).isDirectory() && isWritable(folder);
}

/** People who know nats-server's default mount their volume at /tmp/nats. */
function isOnOwnMount(temporaryStore: string): boolean {
  const parent = dirname(temporaryStore);
  return isWritableMount(temporaryStore) || (parent.endsWith('/nats') && isWritableMount(parent));
}

function isWritable(path: string): boolean {
  try {
    accessSync(path, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

function isWritableMount(path: string): boolean {
  if (!isWritable(path) || !existsSync('/proc/self/mountinfo')) return false;
  const mounts = readFileSync('/proc/self/mountinfo', 'utf8').split('\n');
  return mounts.some((line) => line.split(' ')[4] === path);
}
