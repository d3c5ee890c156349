/** How a claim gets into its place: see store-lock.ts. */
import type { Clock, Random, Timers } from '../../platform/clock.ts';
import type { Disk, LockedFile } from '../../platform/disk.ts';
import {
  namesIn,
  readIfThere,
  removeIfThere,
  removeTree,
} from '../../platform/files/read-if-there.ts';
import type { Logger } from '../../platform/logger.ts';
import { beatingName, type Claim, claimName, ownerText, readClaim } from './claim.ts';

const lockDirectoryName = '.tnatsd.lock';
const permissions = 0o700;
/** The file that `openAlone` locks; it stays. */
const aloneName = 'alone';
const idBytes = 6;
/** So often, and at such intervals, an owner is looked for that gives signs of life every second: 4.8 s. */
const looks = 12;
const lookEveryMs = 400;
/** Others may come and go while we try; these are more than there can be. */
const triesMax = 100;

export interface LockParts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
  /** The directory to have; it exists. */
  readonly directory: string;
  readonly pid: number;
  readonly host: string;
}

/** Another server has the store. */
export class StoreTakenError extends Error {
  readonly code = 'STORE_TAKEN';
}

export interface TakenStore {
  /** Of the claim. */
  readonly name: string;
  /** To be closed with it. */
  readonly held: readonly LockedFile[];
}

export function lockPath({ directory }: LockParts): string {
  return `${directory}/${lockDirectoryName}`;
}

/** What stands in the lock: one claim, as a rule. */
export async function claimsIn(parts: LockParts): Promise<Claim[]> {
  const names = await namesIn(parts.disk, lockPath(parts));
  return names.map(readClaim).filter((claim) => claim !== undefined);
}

/** Rejects with StoreTakenError, or the disk's error. */
export async function takeStore(parts: LockParts): Promise<TakenStore> {
  const alone = await takeAlone(parts);
  if (alone !== undefined) return alone;
  for (let tries = 0; ; tries++) {
    try {
      await removeFormerOwner(parts, (name) => parts.disk.isHeld(`${lockPath(parts)}/${name}`));
      const taken = await moveIn(parts);
      await removeUnfinished(parts).catch(() => {});
      return taken;
    } catch (error) {
      const { code = '' } = error as NodeJS.ErrnoException;
      if (!anotherWasFaster.has(code) || tries > triesMax) throw error;
    }
  }
}

/** ENOENT: and has tidied up, or is gone already. */
const anotherWasFaster = new Set(['ENOTEMPTY', 'EEXIST', 'ENOENT']);

/** Rejects when the owner is still there, or nobody can tell. */
async function removeFormerOwner(
  parts: LockParts,
  isHeld: (name: string) => Promise<boolean | undefined>,
): Promise<void> {
  const { disk } = parts;
  const lock = lockPath(parts);
  for (const name of await namesIn(disk, lock)) {
    const claim = readClaim(name);
    if (claim !== undefined) {
      const isGone = disk.isGone?.(lock, claim.scope, claim.pid) === true;
      const ask = claim.beats ? () => isBeating(parts, claim) : () => isHeld(name);
      const isThere = isGone ? false : await ask();
      if (isThere !== false) throw takenError(parts, claim, isThere === undefined);
    } else if (name === aloneName && disk.openAlone !== undefined) continue;
    await removeIfThere(disk, `${lock}/${name}`);
  }
}

async function isBeating(parts: LockParts, claim: Claim): Promise<boolean> {
  const { directory, disk, logger, timers } = parts;
  const path = `${lockPath(parts)}/${claim.name}`;
  logger.notice(
    `"${directory}" was locked by ${ownerText(claim)}: checking whether that process is still running`,
  );
  const first = await readIfThere(disk, path);
  let latest = first;
  for (let look = 0; look < looks && latest !== undefined; look++) {
    await new Promise<void>((resolve) => void timers.after(lookEveryMs, resolve));
    latest = await readIfThere(disk, path);
    if (latest !== undefined && first?.equals(latest) !== true) return true;
  }
  return false;
}

/** Makes a claim aside and puts it in its place, which fails when there is another one. */
async function moveIn(parts: LockParts): Promise<TakenStore> {
  const { disk } = parts;
  const lock = lockPath(parts);
  const name = newName(parts);
  const aside = `${lock}.${name.split('.').at(-1)}`;
  await disk.mkdir(aside, { permissions });
  const held = await disk.hold(`${aside}/${name}`);
  const claim = held === undefined ? beatingName(name) : name;
  const failure = await (async () => {
    if (held === undefined) await disk.writeFile(`${aside}/${claim}`, Uint8Array.of(0));
    await disk.rename(aside, lock);
  })().catch((error: Error) => error);
  // The error of a network file system does not prove that nothing was done: rename(2). Nor does success prove that somebody
  // who tidied up late has left the claim where it was.
  const isThere = (await disk.stat(`${lock}/${claim}`)) !== undefined;
  if (isThere) return { name: claim, held: held === undefined ? [] : [held] };
  held?.close();
  await removeTree(disk, aside).catch(() => {});
  throw failure ?? Object.assign(new Error('the claim is gone'), { code: 'ENOENT' });
}

/** What was made aside by somebody who ended, or who is late: then it begins anew, and finds us. */
async function removeUnfinished(parts: LockParts): Promise<void> {
  const { directory, disk } = parts;
  for (const name of await disk.readdir(directory)) {
    if (!name.startsWith(`${lockDirectoryName}.`)) continue;
    await removeTree(disk, `${directory}/${name}`).catch(() => {});
  }
}

function newName(parts: LockParts): string {
  const { clock, disk, host, pid, random } = parts;
  const scope = disk.scopeOf?.(lockPath(parts)) ?? '';
  const id = random.bytes(idBytes).toString('hex');
  return claimName({ pid, host, sinceMs: clock.nowMs(), scope }, id);
}

/** By a lock of the system, where it has such. */
async function takeAlone(parts: LockParts): Promise<TakenStore | undefined> {
  const { disk } = parts;
  if (disk.openAlone === undefined) return undefined;
  const lock = lockPath(parts);
  await disk.mkdir(lock, { permissions, recursive: true });
  const alone = await disk.openAlone(`${lock}/${aloneName}`);
  if (alone === undefined) return undefined;
  if (alone === 'taken') throw takenError(parts, (await claimsIn(parts))[0], false);
  try {
    await removeFormerOwner(parts, () => Promise.resolve(false));
    const name = newName(parts);
    await disk.writeFile(`${lock}/${name}`, '');
    return { name, held: [alone] };
  } catch (error) {
    alone.close();
    throw error;
  }
}

function takenError(
  parts: LockParts,
  claim: Claim | undefined,
  isUnknown: boolean,
): StoreTakenError {
  const who = claim === undefined ? 'another process' : ownerText(claim);
  const gone = isUnknown
    ? `. If that process is no longer running, remove "${lockPath(parts)}"`
    : '';
  return new StoreTakenError(
    `"${parts.directory}" is in use by ${who}: stop that server first, or choose another store directory${gone}`,
  );
}
