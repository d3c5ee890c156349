import { storeSizes } from '../sizes.ts';

/** Handling a record costs about as much as this many of its bytes. */
const bytesPerRecord = 256;

/** Tells work on records when to let others run. */
export class PieceMeter {
  private bytes = 0;

  /** True: with these bytes the piece is full, and the next one begins. */
  add(bytes: number): boolean {
    this.bytes += bytes + bytesPerRecord;
    if (this.bytes < storeSizes.offloadPieceBytes) return false;
    this.bytes = 0;
    return true;
  }
}
