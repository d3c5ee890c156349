/** The container image names its volume in `TNATSD_STORE_VOLUME`, so that a server without `store_dir` can keep a new store there. */
import { accessSync, constants, existsSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';

/** Returns the store on the volume, or `temporaryStore` if that is in use or the volume is not. */
export function chooseDefaultStore(temporaryStore: string, volume = ''): string {
  if (volume === '' || existsSync(temporaryStore)) return temporaryStore;
  const onVolume = `${volume}/jetstream`;
  if (existsSync(onVolume)) return onVolume;
  // People who know nats-server's default mount their volume at /tmp/nats.
  const parent = dirname(temporaryStore);
  if (parent.endsWith('/nats') && isWritableMount(parent)) return temporaryStore;
  return isWritableMount(volume) ? onVolume : temporaryStore;
}

function isWritableMount(path: string): boolean {
  try {
    accessSync(path, constants.W_OK);
    const mounts = readFileSync('/proc/self/mountinfo', 'utf8').split('\n');
    return mounts.some((line) => line.split(' ')[4] === path);
  } catch {
    return false;
  }
}
