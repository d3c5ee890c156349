/**
 * Keeps the tombstones of this server in a file of the meta group, tells them to servers that ask, and asks for theirs.
 * The file is written before a snapshot takes the place of the ops from which they were made. nats-server ignores the
 * file and does not answer.
 */

import { Buffer } from 'node:buffer';
import type { Json } from '../../../base/foreign-json.ts';
import type { InternalClient } from '../../../deliver/internal-client.ts';
import type { Disk } from '../../../platform/disk.ts';
import type { Committer } from '../../../store/committer.ts';
import { SmallFile } from '../../../store/small-file.ts';
import { isValidLiteralSubject } from '../../../subject/validate.ts';
import type { Questions } from '../questions.ts';
import { Tombstones } from './tombstones.ts';

const file = new SmallFile<Json>({
  name: 'tombstones.tnatsd',
  ifMissing: {},
  ifDamaged: {},
  decode: (lists) => lists,
});
const subject = '$JSC.TNATSD.TOMBSTONES';
/** A server that is down, or is no tnatsd, costs all of this. */
const asking = { times: 3, timeoutMs: 1000 } as const;

export interface TombstoneKeeperParts {
  readonly self: string;
  readonly disk: Disk;
  readonly committer: Committer;
  readonly system: InternalClient;
  readonly questions: Questions;
  readonly storeDir: string;
  /** Of the meta group, below `storeDir`. */
  readonly folder: string;
  members(): readonly string[];
}

export class TombstoneKeeper {
  readonly tombstones = new Tombstones();
  /** The others were asked since this server last skipped a part of the log. */
  hasAsked = false;
  private readonly parts: TombstoneKeeperParts;
  private savedVersion = 0;
  private gaps = 0;
  private underWay: Promise<void> | undefined;

  constructor(parts: TombstoneKeeperParts) {
    this.parts = parts;
  }

  /** Rejects with the error of the disk. */
  async open(): Promise<void> {
    const { disk, storeDir, folder, system, self } = this.parts;
    this.tombstones.restore(await file.read(disk, `${storeDir}/${folder}`));
    this.savedVersion = this.tombstones.version;
    system.subscribe(subject, (_subject, reply, _header, asker) => {
      if (isValidLiteralSubject(reply) && asker.toString() !== self)
        system.publish(reply, Buffer.from(JSON.stringify(this.tombstones.list(self))));
    });
  }

  /** Never rejects: a tombstone that is lost only keeps files in quarantine. */
  async save(): Promise<void> {
    const { committer, folder, self } = this.parts;
    const { version } = this.tombstones;
    if (version === this.savedVersion) return;
    if (await file.commit(committer, folder, this.tombstones.list(self)))
      this.savedVersion = version;
  }

  /** A snapshot has taken the place of ops that this server has not seen. */
  onGap(): void {
    this.gaps++;
    this.hasAsked = false;
  }

  /** Resolves when all members have answered, or have had the time. */
  ask(): Promise<void> {
    this.underWay ??= this.askAll().finally(() => {
      this.underWay = undefined;
    });
    return this.underWay;
  }

  private async askAll(): Promise<void> {
    const { parts, gaps, tombstones } = this;
    const silent = new Set(parts.members().filter((peer) => peer !== parts.self));
    tombstones.forgetReported();
    for (let time = 0; time < asking.times && silent.size > 0; time++) {
      await parts.questions.ask(subject, Buffer.from(parts.self), asking.timeoutMs, (response) => {
        silent.delete(tombstones.learn(response, silent) ?? '');
        return silent.size === 0;
      });
    }
    this.hasAsked = gaps === this.gaps;
  }
}
