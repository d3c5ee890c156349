/** Finds the stubs whose messages are in no object. */
import { eachInPieces, inTurns } from '../../platform/work-turns.ts';
import type { BlockView } from '../file/offload-store.ts';
import { type Stub, stubOf } from '../file/stub.ts';
import { RangeSet, type SequenceRange } from '../range-set.ts';
import { StoredMsg } from '../stored-msg.ts';
import { secretsOf } from './download.ts';
import { inspectObject } from './inspect-object.ts';
import { findLocked, locked, type ObjectSecret, secretOfObject } from './locked-objects.ts';
import { firstUncovered, type StreamObject } from './object-list.ts';
import type { ObjectReads } from './object-reads.ts';
import type { OffloadContext } from './offload-context.ts';
import type { Uploads } from './uploads.ts';

const isThere = ({ isListed, isOurs }: StreamObject): boolean => isListed && isOurs;

export class MissingObjects {
  private readonly context: OffloadContext;
  private readonly reads: ObjectReads;
  private readonly uploads: Pick<Uploads, 'sendRange'>;

  constructor(context: OffloadContext, reads: ObjectReads, uploads: Pick<Uploads, 'sendRange'>) {
    this.context = context;
    this.reads = reads;
    this.uploads = uploads;
  }

  /** Goes by the last listing. Resolves with whether every offloaded block is covered. `ObjectReads` reports what cannot be read. */
  async search(): Promise<boolean> {
    const { store } = this.context;
    const known = this.reads.missing;
    if (known !== undefined && !(await this.canRead(known.sequence))) return false;
    for (const [i, block] of [...store.blocks].entries()) {
      if (i % 2000 === 1999) await store.turns.next();
      if (block.isOffloaded === true && !(await this.examine(block))) return false;
    }
    return this.hasKeys();
  }

  /** A key that was dropped from the configuration would otherwise be missed only when somebody reads an old message. */
  private async hasKeys(): Promise<boolean> {
    const { objects, store } = this.context;
    const needed: StreamObject[] = [];
    const isStubbed = (one: StreamObject): boolean =>
      store.hasAny(one) && store.blockOf(store.nextLive(one.first))?.isOffloaded === true;
    await inTurns(
      store.turns,
      eachInPieces(objects.all, 2000, (one) => isThere(one) && isStubbed(one) && needed.push(one)),
    );
    const object = await findLocked(needed, (one) => this.secretOf(one));
    // Another object may have the same messages.
    return object === undefined || this.canRead(await this.firstStubIn(object));
  }

  private async secretOf(object: StreamObject): Promise<ObjectSecret> {
    const { host, signal } = this.context;
    const secrets = secretsOf(host.rules);
    if (object.secret !== undefined)
      return object.secret === '' || secrets.includes(object.secret) ? object.secret : locked;
    const secret = await secretOfObject(host.bucket, object, secrets, signal);
    if (secret !== locked) object.secret = secret;
    return secret;
  }

  /** Small messages stay whole in an offloaded block. */
  private async firstStubIn({ first, last }: SequenceRange): Promise<number> {
    const { store } = this.context;
    for (
      let next = store.nextLive(first), count = 1;
      next > 0 && next <= last;
      next = store.nextLive(next + 1)
    ) {
      if ((await this.stubAt(next)) !== undefined) return next;
      if (count++ % 1000 === 0) await store.turns.next();
    }
    return 0;
  }

  /** A leader uploads what it can read without an object of this history: whole messages between stubs, and those of another history. */
  private async examine(block: BlockView): Promise<boolean> {
    const { objects, owner } = this.context;
    const cover = (one: number) => objects.covering(one).find(isThere);
    for (
      let first = firstUncovered(block, cover);
      first > 0;
      first = firstUncovered(block, cover)
    ) {
      let [last, isRead] = [first, false];
      for (let next = first; next > 0 && !cover(next); next = block.nextLive(next + 1)) {
        last = next;
        if (isRead || (await this.stubAt(next)) === undefined) continue;
        isRead = await this.canRead(next);
        // A listing may lack an object that is there, and a read may come from the cache.
        if (!isRead || objects.covering(next).some(({ isOurs }) => isOurs)) return false;
      }
      if (owner.role !== 'leader' || owner.direction !== 'bucket') return true;
      await this.uploads.sendRange({ first, last }, block.bytes);
      if (cover(first) === undefined) return false;
    }
    return true;
  }

  /** The range of the object that should have this message, or of the gap between the objects. */
  rangeAround(sequence: number): SequenceRange {
    const { objects, store } = this.context;
    const object = objects.covering(sequence).find(({ isOurs }) => isOurs);
    if (object !== undefined) return { first: object.first, last: object.last };
    const covered = RangeSet.of(objects.all.filter(({ isOurs }) => isOurs));
    const gaps = covered.missingOf([{ first: store.firstSequence, last: store.lastSequence }]);
    return [...gaps].find(({ last }) => last >= sequence) ?? { first: sequence, last: sequence };
  }

  /** Yields the stubs in a range that no object matches. It rejects in an outage, which says nothing about the objects. */
  async *unreadableIn({ first, last }: SequenceRange): AsyncGenerator<number> {
    const { objects, store } = this.context;
    const readable = new RangeSet();
    const seen = new Set<StreamObject>();
    await objects.refresh();
    for (
      let next = store.nextLive(first), count = 1;
      next > 0 && next <= last;
      next = store.nextLive(next + 1)
    ) {
      if (count++ % 1000 === 0) await store.turns.next();
      if (readable.has(next) || (await this.stubAt(next)) === undefined) continue;
      for (const object of objects.covering(next).filter((one) => !seen.has(one))) {
        seen.add(object);
        readable.addAll((await inspectObject(this.context, object)).equal);
      }
      if (!readable.has(next)) yield next;
    }
  }

  private async stubAt(sequence: number): Promise<Stub | undefined> {
    const { heads } = this.context.store;
    const msg = new StoredMsg();
    if (heads.read(sequence, msg) === 'cold') await heads.warm(sequence);
    return heads.read(sequence, msg) === 'ok' && msg.isStub ? stubOf(msg) : undefined;
  }

  private async canRead(sequence: number): Promise<boolean> {
    const stub = await this.stubAt(sequence);
    if (stub === undefined) return true;
    return this.reads.fetch(stub).then(
      () => true,
      () => false,
    );
  }
}
