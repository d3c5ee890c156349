/**
 * Only one server at a time uses a store directory. `.tnatsd.lock` in it is a directory with one file that names the
 * server, its claim (claim.ts). nats-server takes it for an account without streams and leaves it alone.
 *
 * **Taking the lock.** The claim is created in a separate directory, which is then renamed to `.tnatsd.lock`. The
 * rename fails if another claim is there, so of several servers one succeeds. The claim of a server that is gone is
 * removed before. Names of claims are never used twice, so a server that is late with this removes no newer claim.
 *
 * **Is the owner gone?** If the file system can tell (`Disk.hold`), it does so at once, and nobody waits after a
 * crash. Otherwise, as on network file systems, the owner writes to its claim every second. A server that sees no
 * change for some seconds takes the store.
 *
 * **Losing the lock.** While a machine sleeps, another server may take the store. So on such file systems the right to
 * write ends soon after the owner's last write to its claim, well before others may take the store. Then all writes
 * wait until the owner has seen that its claim is still there. On local file systems only a person can remove a claim;
 * the owner looks now and then. In both cases nothing is written to a store that was lost (guarded-disk.ts), so
 * nothing is acknowledged either.
 *
 * Where the system has locks of its own (`Disk.openAlone`), one of them decides, and the claim only names the owner.
 */
import type { Timer } from '../../platform/clock.ts';
import type { Disk, LockedFile } from '../../platform/disk.ts';
import { removeIfThere } from '../../platform/files/read-if-there.ts';
import { ownerText, readClaim } from './claim.ts';
import { type Guard, guardDisk } from './guarded-disk.ts';
import { claimsIn, type LockParts, lockPath, StoreTakenError, takeStore } from './take-store.ts';

/** Between two signs of life, or two looks after the claim. */
const beatEveryMs = 1000;
/** After a sign of life the store surely is ours for so long. */
const leaseMs = 3000;

/** Rejects with StoreTakenError, or with the disk's error when nothing can be written there. */
export async function lockStore(parts: LockParts): Promise<StoreLock> {
  const { name, held } = await takeStore(parts);
  return new StoreLock(parts, name, held);
}

export class StoreLock implements Guard {
  /** For everything that is done to the store. */
  readonly disk: Disk;
  readonly isLease: boolean;
  /** The store was taken; called once. */
  onLost: (error: StoreTakenError) => void = () => {};
  private readonly parts: LockParts;
  private readonly name: string;
  private readonly held: readonly LockedFile[];
  private readonly timer: Timer;
  private lost: StoreTakenError | undefined;
  private beats = 0;
  private beating: Promise<void> | undefined;
  private sureAt: readonly [monotonicMs: number, nowMs: number] = [-leaseMs, -leaseMs];

  constructor(parts: LockParts, name: string, held: readonly LockedFile[]) {
    this.parts = parts;
    this.name = name;
    this.held = held;
    this.isLease = readClaim(name)?.beats === true;
    this.disk = guardDisk(parts.disk, this);
    this.timer = parts.timers.every(beatEveryMs, () => void this.beat().catch(() => {}));
  }

  private get path(): string {
    return `${lockPath(this.parts)}/${this.name}`;
  }

  /** One clock stands still while the machine sleeps, the other one may be set. */
  private now(): readonly [number, number] {
    const { clock } = this.parts;
    return [clock.monotonicMs(), clock.nowMs()];
  }

  get isSure(): boolean {
    if (this.lost !== undefined || !this.isLease) return this.lost === undefined;
    const [monotonicMs, nowMs] = this.now();
    const [sureMonotonicMs, sureMs] = this.sureAt;
    return monotonicMs - sureMonotonicMs < leaseMs && Math.abs(nowMs - sureMs) < leaseMs;
  }

  check(): void {
    if (this.lost !== undefined) throw this.lost;
  }

  async makeSure(): Promise<void> {
    this.check();
    // One under way may have begun before we slept.
    await this.beating?.catch(() => {});
    await this.beat();
    this.check();
  }

  /** Shows that we are there, and sees that the claim is. */
  private beat(): Promise<void> {
    this.beating ??= this.beatNow().finally(() => {
      this.beating = undefined;
    });
    return this.beating;
  }

  private async beatNow(): Promise<void> {
    if (this.lost !== undefined) return;
    const begin = this.now();
    const isThere = this.isLease
      ? await writeBeat(this.parts.disk, this.path, ++this.beats)
      : (await this.parts.disk.stat(this.path)) !== undefined;
    if (isThere) this.sureAt = begin;
    else await this.lose();
  }

  private async lose(): Promise<void> {
    const [claim] = await claimsIn(this.parts).catch(() => []);
    if (this.lost !== undefined) return;
    const text =
      claim === undefined
        ? 'is no longer locked by this server'
        : `was locked by ${ownerText(claim)}`;
    this.lost = new StoreTakenError(`"${this.parts.directory}" ${text}`);
    this.timer.clear();
    this.onLost(this.lost);
  }

  /** The last thing that is done to the store. */
  async release(): Promise<void> {
    this.timer.clear();
    await this.beating?.catch(() => {});
    const { disk } = this.parts;
    await removeIfThere(disk, this.path).catch(() => {});
    for (const file of this.held) file.close();
    // Not when somebody else came at once.
    await disk.rmdir(lockPath(this.parts)).catch(() => {});
  }
}

/** False when the file is gone. */
async function writeBeat(disk: Disk, path: string, count: number): Promise<boolean> {
  try {
    // Opened anew, so that a network file system looks for it.
    const handle = await disk.open(path, 'r+');
    try {
      await handle.write(Uint8Array.of(count), 0, 1, 0);
    } finally {
      await handle.close();
    }
    return true;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ESTALE') return false;
    throw error;
  }
}
