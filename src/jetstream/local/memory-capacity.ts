/**
 * Keeps memory streams from taking the process past its memory limit.
 *
 * `max_memory_store` counts as nats-server does: subject, header and payload, and 16 bytes. Small messages, distinct subjects and message
 * ids really take several times as much. So the real use of all memory streams has a bound of its own. It is measured again only when
 * enough has been stored to come near that bound.
 */

const mib = 2 ** 20;
/** For Node itself, connections and the smallest caches. */
const reservedBytes = 128 * mib;
/** Of the rest of the limit. What remains is for garbage, and for tables while they grow. */
const share = 0.65;
/** The smallest message, with a new subject, takes less than this many times its counted size. */
const realPerCountedMax = 16;

export class MemoryCapacity {
  /** In real bytes. It is infinite if the limit is not known. */
  readonly bytesMax: number;
  private readonly measure: () => number;
  /** So many counted bytes certainly fit. */
  private creditBytes = 0;

  /** `measure` returns the real bytes of all memory streams. */
  constructor(limitBytes: number, measure: () => number) {
    const bytesMax = Math.max(limitBytes / 8, (limitBytes - reservedBytes) * share);
    this.bytesMax = limitBytes > 0 ? Math.floor(bytesMax) : Number.POSITIVE_INFINITY;
    this.measure = measure;
  }

  /** Hot. A memory stream has changed by so many counted bytes. Removals give no credit, because they may free nothing. */
  onCounted(bytes: number): void {
    if (bytes > 0) this.creditBytes -= bytes;
  }

  /** Hot. Whether there is memory left, beyond `comingBytes` that were counted and are not stored yet. */
  hasRoom(comingBytes: number): boolean {
    if (this.creditBytes > comingBytes) return true;
    const freeBytes = this.bytesMax - this.measure();
    this.creditBytes = freeBytes / realPerCountedMax;
    return freeBytes > comingBytes;
  }
}
