/** Reads one object from front to back. It holds the piece that it is in and the next one, and one decoded segment. */
import type { ObjectTable } from '../../../store/offload/object-format.ts';
import type { RecordRun } from '../../../store/offload/record-run.ts';
import { Fault, orFault, type SourceBucket } from '../source-bucket.ts';
import type { SourceObject } from '../source-objects.ts';

/** What an object has from some sequence up to `last`. */
export interface Span {
  readonly object: SourceObject;
  readonly last: number;
  readonly content: RecordRun | Fault;
}

/** The bytes of the segments from `first` to before `end`. */
interface Piece {
  readonly first: number;
  readonly end: number;
  readonly bytes: Promise<Buffer>;
}

/** One request takes this much, or one segment if that is larger. */
const pieceBytes = 4 << 20;

export class ObjectCursor {
  readonly object: SourceObject;
  private readonly bucket: SourceBucket;
  private table: ObjectTable | Fault | undefined;
  private pieces: readonly Piece[] = [];
  private span: Span | undefined;

  constructor(bucket: SourceBucket, object: SourceObject) {
    this.bucket = bucket;
    this.object = object;
  }

  /** The sequence is in the object's range, and not lower than in the call before. */
  async spanAt(sequence: number): Promise<Span> {
    if (this.span === undefined || this.span.last < sequence) this.span = await this.read(sequence);
    return this.span;
  }

  private async read(sequence: number): Promise<Span> {
    const { object } = this;
    const table = (this.table ??= await orFault(object, () => this.bucket.tableOf(object)));
    if (table instanceof Fault) return { object, last: object.last, content: table };
    const index = table.segmentOf(sequence);
    const { first, bytes } = this.pieceWith(table, index);
    const content = await orFault(object, async () =>
      table.decodeSegment(index, await bytes, first),
    );
    const last = index === table.count - 1 ? object.last : table.lastOf(index);
    return { object, last, content };
  }

  private pieceWith(table: ObjectTable, index: number): Piece {
    const [piece = this.request(table, index), next] = this.pieces.filter(({ end }) => end > index);
    this.pieces =
      piece.end < table.count ? [piece, next ?? this.request(table, piece.end)] : [piece];
    return piece;
  }

  private request(table: ObjectTable, first: number): Piece {
    let end = first + 1;
    while (end < table.count && table.rangeOf(first, end + 1).length <= pieceBytes) end++;
    const bytes = this.bucket.get(this.object, table.rangeOf(first, end));
    // The failure is reported when the piece is needed.
    bytes.catch(() => {});
    return { first, end, bytes };
  }
}
