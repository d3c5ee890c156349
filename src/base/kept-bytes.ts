/**
 * A small buffer from `Buffer.from` is a slice of a pool, and keeps that whole pool in memory. These have memory of their own, for
 * buffers that live long. Text is latin1.
 */
export function keptBytes(from: string | Uint8Array): Buffer {
  const bytes = Buffer.alloc(from.length);
  // Node's own writing would move a short buffer out of the heap, where it takes twice the memory.
  if (typeof from !== 'string') bytes.set(from);
  else for (let at = 0; at < from.length; at++) bytes[at] = from.charCodeAt(at);
  return bytes;
}

/** A part of a string keeps the whole string in memory in the same way. */
export function keptText<Text extends string | undefined>(text: Text): Text {
  return text && JSON.parse(JSON.stringify(text));
}
