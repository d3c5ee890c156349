/** Numbers and names of Raft's messages. All lengths are those of nats-server 2.15.2. */
import { putUint32, uint32At } from '../base/little-endian.ts';

/** Eight bytes, as latin1 text: a hash of the server's name. Empty: nobody. */
export type PeerId = string;

export const peerIdBytes = 8;

/** For what comes as JSON. */
export const isPeerId = (value: unknown): value is PeerId =>
  typeof value === 'string' && /^[!-~]{8}$/.test(value);

/** A message of a peer, or a file, that cannot be understood. Whoever gets it drops the message. */
export class RaftFormatError extends Error {
  readonly code = 'ERR_RAFT_FORMAT';

  constructor(message: string) {
    super(message);
    this.name = 'RaftFormatError';
  }
}

const TWO_32 = 2 ** 32;

/** Terms and indexes stay below 2^53: at a million a second that takes 285 years. */
export function readCount(from: Buffer, at: number, name: string): number {
  const value = uint32At(from, at) + uint32At(from, at + 4) * TWO_32;
  if (value > Number.MAX_SAFE_INTEGER) {
    throw new RaftFormatError(`${name} is above 2^53: 0x${from.readBigUInt64LE(at).toString(16)}`);
  }
  return value;
}

export function writeCount(to: Buffer, at: number, value: number): void {
  putUint32(to, at, value >>> 0);
  putUint32(to, at + 4, Math.floor(value / TWO_32));
}

export function readPeer(from: Buffer, at: number): PeerId {
  return from.latin1Slice(at, at + peerIdBytes);
}

/** Throws RangeError for a name of another length: everything behind it would be in the wrong place. */
export function writePeer(to: Buffer, at: number, peer: PeerId): void {
  if (peer.length !== peerIdBytes) {
    throw new RangeError(`a peer's id has ${peerIdBytes} bytes: ${JSON.stringify(peer)}`);
  }
  to.latin1Write(peer, at, peerIdBytes);
}

/** Throws unless the message has exactly the length of its kind. */
export function checkLength(message: Buffer, length: number, kind: string): void {
  if (message.length !== length) {
    throw new RaftFormatError(`${kind} has ${length} bytes, not ${message.length}`);
  }
}
