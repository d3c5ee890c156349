/**
 * Many fetched messages in one, which saves both servers most of their work. Only for a member that asks for it.
 *
 *     254, then each op behind its length as u32
 */
const packOp = 254;
const lengthBytes = 4;

export const isPack = (bytes: Buffer): boolean => bytes[0] === packOp;

export function encodePack(ops: readonly Buffer[]): Buffer {
  const to = Buffer.allocUnsafe(ops.reduce((sum, op) => sum + lengthBytes + op.length, 1));
  to[0] = packOp;
  let at = 1;
  for (const op of ops) {
    at = to.writeUInt32LE(op.length, at);
    to.set(op, at);
    at += op.length;
  }
  return to;
}

/** Gives `take` a view of each op until it returns false. False: it has, or the pack is cut off. */
export function unpack(pack: Buffer, take: (op: Buffer) => boolean): boolean {
  for (let at = 1; at < pack.length; ) {
    const start = at + lengthBytes;
    if (start > pack.length) return false;
    at = start + pack.readUInt32LE(at);
    if (at > pack.length || !take(pack.subarray(start, at))) return false;
  }
  return true;
}
