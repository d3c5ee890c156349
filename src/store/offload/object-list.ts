/**
 * The objects of one stream. The bucket's listing is the only catalog: an object's key, `<id>/<first>-<last>-<random>`, says which
 * sequences it is for. Ranges may overlap. An object stays known when a listing lacks it, so a stale listing takes nothing away.
 */
import { firstAtLeast } from '../../base/first-at-least.ts';
import type { Random } from '../../platform/clock.ts';
import { eachInPieces, inTurns, type Turns } from '../../platform/work-turns.ts';
import type { ListedObject } from '../../s3/bucket.ts';
import type { Range } from '../file/damage.ts';
import type { Rejection } from './bad-object.ts';
import { isLeaseKey } from './lease-format.ts';

export interface StreamObject extends Readonly<Range> {
  readonly key: string;
  size: number;
  /** The last listing had it, or it was uploaded since that began. */
  isListed: boolean;
  /** Why it has failed a comparison. Its messages are uploaded again, but stubs that exist may still need it. */
  rejection: Rejection | undefined;
  /** This server has uploaded it, or has found its last message there. */
  isOwn: boolean;
}

const padded = (sequence: number): string => String(sequence).padStart(16, '0');

/** `after` is the beginning of a key, without the id. */
type List = (after?: string) => Promise<ListedObject[]>;

export function newObjectKey(id: string, { first, last }: Range, random: Random): string {
  return `${id}/${padded(first)}-${padded(last)}-${random.bytes(12).toString('hex')}`;
}

/** Undefined: tnatsd has not written this object. */
export function rangeOfKey(key: string): Range | undefined {
  const [first = 0, last = 0] =
    /^[^/]+\/(\d{16})-(\d{16})-[\da-f]{24}$/.exec(key)?.slice(1).map(Number) ?? [];
  return first > 0 && first <= last && last < Number.MAX_SAFE_INTEGER ? { first, last } : undefined;
}

export const isAccepted = (object: StreamObject): boolean => object.rejection === undefined;

export class ObjectList {
  /** A listing has succeeded. */
  isKnown = false;
  /** By their first sequence. */
  all: readonly StreamObject[] = [];
  /** The keys of the leases that listings have had. */
  readonly leases = new Set<string>();
  /** The highest sequence of each object and those before it. */
  private reaches: number[] = [];
  private readonly byKey = new Map<string, StreamObject>();
  private refreshing: Promise<void> | undefined;
  private readonly list: List;
  private readonly turns: Turns;
  private readonly onChange: () => void;

  constructor(list: List, turns: Turns, onChange: () => void) {
    this.onChange = onChange;
    this.list = list;
    this.turns = turns;
  }

  get bytes(): number {
    return this.all.reduce((sum, { isListed, size }) => sum + (isListed ? size : 0), 0);
  }

  get lastSequence(): number {
    return this.reaches.at(-1) ?? 0;
  }

  /** Rejects with the error of the bucket, and changes nothing then. */
  refresh(): Promise<void> {
    this.refreshing ??= this.takeListing().finally(() => (this.refreshing = undefined));
    return this.refreshing;
  }

  /** The same, but it only adds what is new since the known objects before a sequence. That is one request in a stream of any size. */
  refreshFrom(sequence: number): Promise<void> {
    const before = this.all[firstAtLeast(this.reaches, sequence) - 1];
    return this.isKnown && before ? this.takeListing(padded(before.first)) : this.refresh();
  }

  private async takeListing(after?: string): Promise<void> {
    const unlisted = new Set<StreamObject | undefined>(after === undefined ? this.all : []);
    const listed = await this.list(after);
    await inTurns(
      this.turns,
      eachInPieces(listed, 1000, (one) => unlisted.delete(this.take(one))),
    );
    for (const object of unlisted) object!.isListed = false;
    this.sort();
    this.isKnown = true;
  }

  private take({ key, size }: ListedObject): StreamObject | undefined {
    const range = rangeOfKey(key);
    if (isLeaseKey(key)) this.leases.add(key);
    if (range === undefined) return undefined;
    // A piece of a listing's text would keep all of that text in memory.
    const object = this.byKey.get(key) ?? {
      key: Buffer.from(key).toString(),
      first: range.first,
      last: range.last,
      size,
      isListed: true,
      rejection: undefined,
      isOwn: false,
    };
    object.size = size;
    object.isListed = true;
    this.byKey.set(object.key, object);
    return object;
  }

  add(uploaded: ListedObject): void {
    this.take(uploaded)!.isOwn = true;
    this.sort();
  }

  remove(deleted: readonly StreamObject[]): void {
    for (const { key } of deleted) this.byKey.delete(key);
    this.sort();
  }

  private sort(): void {
    let reach = 0;
    this.all = [...this.byKey.values()].sort((a, b) => a.first - b.first);
    this.reaches = this.all.map(({ last }) => (reach = Math.max(reach, last)));
    this.onChange();
  }

  /** The objects whose range has this sequence. The likelier ones come first. */
  covering(sequence: number): StreamObject[] {
    const { all } = this;
    const found: StreamObject[] = [];
    for (
      let i = firstAtLeast(this.reaches, sequence);
      i < all.length && all[i]!.first <= sequence;
      i++
    ) {
      const object = all[i]!;
      if (object.last < sequence) continue;
      if (object.isListed && isAccepted(object)) found.unshift(object);
      else found.push(object);
    }
    return found;
  }

  /** The first object that has later sequences. */
  after({ last }: Range): StreamObject | undefined {
    return this.all[firstAtLeast(this.reaches, last + 1)];
  }
}

/** The first message of a block for which `cover` finds no range, or 0. */
export function firstUncovered(
  block: { nextLive(from: number): number },
  cover: (sequence: number) => Range | undefined,
): number {
  for (let sequence = block.nextLive(1); sequence > 0; ) {
    const range = cover(sequence);
    if (range === undefined) return sequence;
    sequence = block.nextLive(range.last + 1);
  }
  return 0;
}
