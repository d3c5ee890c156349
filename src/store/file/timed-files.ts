/** Reads thw.db and sched.db. What they lack, or have lost to damage, is in the headers of the messages. */
import { readIfThere } from '../../platform/files/read-if-there.ts';
import { hasTrailer } from '../format/checksum-trailer.ts';
import { decodeHashWheel } from '../format/hash-wheel.ts';
import { storeNames } from '../format/meta-files.ts';
import { decodeSchedulesDb, openSchedulesDb } from '../format/schedules.ts';
import { pathBesideBlocks } from './index-file.ts';
import { reportRebuilt } from './quarantine.ts';
import type { StoreCore } from './store-core.ts';
import type { StoreKeys } from './store-keys.ts';

/** The sequences from which on messages must be read for their TTLs and schedules. 0 means that none need be read. */
export interface TimedFrom {
  readonly ttls: number;
  readonly schedules: number;
}

export async function readTimedFiles(core: StoreCore, keys: StoreKeys): Promise<TimedFrom> {
  const { allowMsgTtl, allowMsgSchedules } = core.config;
  return {
    ttls: allowMsgTtl ? await readTtls(core) : 0,
    schedules: allowMsgSchedules ? await readSchedules(core, keys) : 0,
  };
}

async function readTtls(core: StoreCore): Promise<number> {
  const found = await readFile(core, storeNames.ttls, decodeHashWheel);
  found?.wheel.forEach((sequence, hi, lo) => {
    if (core.blockOf(sequence) !== undefined) core.timed.wheel.add(sequence, hi, lo);
  });
  return firstUnknown(core, found?.stamp);
}

async function readSchedules(core: StoreCore, keys: StoreKeys): Promise<number> {
  const found = await readFile(core, storeNames.schedules, decodeSchedulesDb, (file) =>
    openSchedulesDb(file, keys.meta),
  );
  for (const { subject, sequence, timeHi, timeLo } of found?.entries ?? []) {
    if (core.blockOf(sequence) !== undefined)
      core.timed.addSchedule(sequence, subject, timeHi, timeLo);
  }
  return firstUnknown(core, found?.stamp);
}

function firstUnknown(core: StoreCore, stamp = 0): number {
  const first = Math.max(1, core.firstSequence, stamp);
  return first > core.lastSequence ? 0 : first;
}

async function readFile<T>(
  core: StoreCore,
  name: string,
  decode: (plain: Buffer) => T | undefined,
  open = (file: Buffer): Buffer | undefined => file,
): Promise<T | undefined> {
  const file = await readIfThere(core.parts.disk, pathBesideBlocks(core, name));
  if (file === undefined) return undefined;
  const plain = open(file);
  const found = plain && decode(plain);
  if (found === undefined) await reportRebuilt(core.parts, name, file);
  // This has the file written again, with a checksum, even if the stream stays idle.
  if (found === undefined || !hasTrailer(plain!)) core.changes++;
  return found;
}
