/**
 * Hot: rows of unsigned 32-bit words in pages, instead of an object each. A row keeps its number until it is
 * freed; growing adds a page and copies nothing, so that no insert pauses. Only the first page grows by
 * copying, so that a small table is small.
 */

const pageBits = 12;
const pageRows = 1 << pageBits;
const pageMask = pageRows - 1;
const firstRows = 16;
const none = 0xffffffff;

export class PagedWords {
  /** Where the row that was opened last begins in its page. */
  at = 0;
  private readonly stride: number;
  private readonly pages: Uint32Array[] = [];
  private freeHead = none;
  /** Rows that were ever taken. */
  private used = 0;

  constructor(stride: number) {
    this.stride = stride;
  }

  /** Numbers of rows are below this. */
  get rows(): number {
    return this.used;
  }

  get bytes(): number {
    return this.pages.reduce((sum, page) => sum + page.byteLength, 0);
  }

  /** A row of zeros. */
  allocate(): number {
    if (this.freeHead !== none) {
      const row = this.freeHead;
      const page = this.open(row);
      this.freeHead = page[this.at]!;
      page[this.at] = 0;
      return row;
    }
    const row = this.used++;
    if (row >> pageBits === this.pages.length) {
      this.pages.push(new Uint32Array((row === 0 ? firstRows : pageRows) * this.stride));
    } else if (row < pageRows && row * this.stride === this.pages[0]!.length) {
      const grown = new Uint32Array(this.pages[0]!.length * 4);
      grown.set(this.pages[0]!);
      this.pages[0] = grown;
    }
    return row;
  }

  free(row: number): void {
    const page = this.pages[row >> pageBits]!;
    const start = (row & pageMask) * this.stride;
    // Shorter than a call of `fill`.
    for (let i = start + this.stride - 1; i > start; i--) page[i] = 0;
    page[start] = this.freeHead;
    this.freeHead = row;
  }

  /** Frees all rows but these, which keep their numbers and become zeros. */
  keepOnly(rows: readonly number[]): void {
    const end = rows.reduce((highest, row) => Math.max(highest, row + 1), 0);
    const isKept = new Uint8Array(end);
    for (const row of rows) isKept[row] = 1;
    this.used = end;
    this.pages.length = Math.ceil(end / pageRows);
    for (const page of this.pages) page.fill(0);
    this.freeHead = none;
    for (let row = end - 1; row >= 0; row--) {
      if (isKept[row] === 1) continue;
      this.set(row, 0, this.freeHead);
      this.freeHead = row;
    }
  }

  clear(): void {
    this.pages.length = 0;
    this.freeHead = none;
    this.used = 0;
  }

  /** For work on several words of a row. Returns its page, and sets `at`. */
  open(row: number): Uint32Array {
    this.at = (row & pageMask) * this.stride;
    return this.pages[row >> pageBits]!;
  }

  get(row: number, word: number): number {
    return this.pages[row >> pageBits]![(row & pageMask) * this.stride + word]!;
  }

  set(row: number, word: number, value: number): void {
    this.pages[row >> pageBits]![(row & pageMask) * this.stride + word] = value;
  }

  /** A whole number below 2^53 in two words: low, high. */
  getWide(row: number, word: number): number {
    const page = this.pages[row >> pageBits]!;
    const at = (row & pageMask) * this.stride + word;
    return page[at + 1]! * 0x1_0000_0000 + page[at]!;
  }

  setWide(row: number, word: number, value: number): void {
    const page = this.open(row);
    // A word takes the lower 32 bits of what it is given.
    page[this.at + word] = value;
    page[this.at + word + 1] = value / 0x1_0000_0000;
  }
}
