/** Whether the bytes are sure to have memory of their own. Small buffers share that of Node's pool. */
export const ownsMemory = ({ byteLength }: ArrayBufferView): boolean =>
  byteLength >= Buffer.poolSize;

/**
 * Returns the memory of a large buffer at once, and so empties all views of it. Otherwise it would stay until the next full collection,
 * and V8 runs one for every few megabytes of such buffers.
 */
export function freeMemory(bytes: ArrayBufferView): void {
  if (ownsMemory(bytes)) (bytes.buffer as ArrayBuffer).transfer(0);
}

/** A buffer that was sent to another thread arrives as a plain array. */
export const asBuffer = ({ buffer, byteOffset, length }: Uint8Array): Buffer =>
  Buffer.from(buffer, byteOffset, length);
