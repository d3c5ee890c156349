/**
 * The objects in the folders of a stream's histories. The bucket's listing is the only catalog: an object's key, described in bucket-keys.ts, says which
 * sequences it is for. Ranges may overlap. An object stays known when a listing lacks it, so a stale listing takes nothing away.
 */
import { firstAtLeast } from '../../base/first-at-least.ts';
import { eachInPieces, inTurns, type Turns } from '../../platform/work-turns.ts';
import type { ListedObject } from '../../s3/bucket.ts';
import { historiesOf, isOfLineage, type Lineage, type Stamp } from '../lineage.ts';
import type { SequenceRange } from '../range-set.ts';
import type { Rejection } from './bad-object.ts';
import { padded, rangeOfKey, stampOf } from './bucket-keys.ts';

export interface StreamObject extends Readonly<SequenceRange>, Stamp {
  readonly key: string;
  size: number;
  /** The last listing had it, or it was uploaded since that began. */
  isListed: boolean;
  /** Why it has failed a comparison. Its messages are uploaded again, but stubs that exist may still need it. */
  rejection: Rejection | undefined;
  /** The stream's history has written or inherited it. Other objects are only read. */
  isOurs: boolean;
  /** It was read back after its upload, as far as this server knows. */
  isChecked: boolean;
  /** The value of `key` that has encrypted it, if that is known. */
  secret: string | undefined;
}

/** `after` is the beginning of a key, without the folder. */
type List = (history: string, after?: string) => Promise<ListedObject[]>;

export const isAccepted = ({ isOurs, rejection }: StreamObject): boolean =>
  isOurs && rejection === undefined;

export class ObjectList {
  /** A listing has succeeded. */
  isKnown = false;
  /** By their first sequence. */
  all: readonly StreamObject[] = [];
  private lineage: Lineage;
  /** The highest sequence of each object and those before it. */
  private reaches: number[] = [];
  private readonly byKey = new Map<string, StreamObject>();
  private refreshing: Promise<void> | undefined;
  private readonly list: List;
  private readonly turns: Turns;
  private readonly onChange: () => void;

  constructor(lineage: Lineage, list: List, turns: Turns, onChange: () => void) {
    this.lineage = lineage;
    this.onChange = onChange;
    this.list = list;
    this.turns = turns;
  }

  get bytes(): number {
    return this.all.reduce(
      (sum, { isListed, isOurs, size }) => sum + (isListed && isOurs ? size : 0),
      0,
    );
  }

  /** The end of the newest object that counts as an upload. */
  get lastSequence(): number {
    const newest = this.all.findLast(isAccepted);
    return newest
      ? Math.max(
          ...this.covering(newest.last)
            .filter(isAccepted)
            .map(({ last }) => last),
        )
      : 0;
  }

  /** Call it when the lineage has changed. */
  follow(lineage: Lineage): void {
    const histories = historiesOf(lineage);
    if (histories.join() !== historiesOf(this.lineage).join()) this.isKnown = false;
    this.lineage = lineage;
    for (const object of this.byKey.values()) object.isOurs = isOfLineage(lineage, object);
    this.remove(this.all.filter(({ history }) => !histories.includes(history)));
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
    const { history } = this.lineage;
    const histories = after === undefined ? historiesOf(this.lineage) : [history];
    const listed = (await Promise.all(histories.map((one) => this.list(one, after)))).flat();
    if (history !== this.lineage.history) return this.takeListing();
    await inTurns(
      this.turns,
      eachInPieces(listed, 1000, (one) => unlisted.delete(this.take(one))),
    );
    for (const object of unlisted) object!.isListed = object!.isChecked = false;
    this.sort();
    this.isKnown = true;
  }

  private take({ key, size }: ListedObject): StreamObject | undefined {
    const range = rangeOfKey(key);
    if (range === undefined) return undefined;
    // A piece of a listing's text would keep all of that text in memory.
    const object = this.byKey.get(key) ?? this.describe(Buffer.from(key).toString(), size, range);
    if (object.size !== size) object.rejection = 'content';
    object.size = size;
    object.isListed = true;
    this.byKey.set(object.key, object);
    return object;
  }

  private describe(key: string, size: number, { first, last }: SequenceRange): StreamObject {
    const stamp = stampOf(key);
    const { history, token } = stamp;
    const isOurs = isOfLineage(this.lineage, stamp);
    return {
      key,
      history,
      token,
      first,
      last,
      size,
      isListed: true,
      rejection: undefined,
      isOurs,
      isChecked: false,
      secret: undefined,
    };
  }

  get(key: string): StreamObject | undefined {
    return this.byKey.get(key);
  }

  add(uploaded: ListedObject): StreamObject {
    const object = this.take(uploaded)!;
    this.sort();
    return object;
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

  /** All objects that end at this sequence or later, and maybe a few others. */
  from(sequence: number): StreamObject[] {
    return this.all.slice(firstAtLeast(this.reaches, sequence));
  }

  hasAny({ first, last }: SequenceRange): boolean {
    return (this.all[firstAtLeast(this.reaches, first)]?.first ?? last + 1) <= last;
  }

  /** The first object that has later sequences. */
  after({ last }: SequenceRange): StreamObject | undefined {
    return this.all[firstAtLeast(this.reaches, last + 1)];
  }
}

/** The first message of a block for which `cover` finds no range, or 0. */
export function firstUncovered(
  block: { nextLive(from: number): number },
  cover: (sequence: number) => SequenceRange | undefined,
): number {
  for (let sequence = block.nextLive(1); sequence > 0;) {
    const range = cover(sequence);
    if (range === undefined) return sequence;
    sequence = block.nextLive(range.last + 1);
  }
  return 0;
}
