/**
 * Fetched messages lack those that the sender has removed by later ops. Without them a limit or a purge in between takes
 * less here than there. So the sender adds its state, and what it did not have then goes when the log has come so far.
 * That ends with the last fetched sequence: limits take later messages alike everywhere, and a group that has lost the end
 * of its log gives those sequences to other messages.
 *
 * The log does not bring that back after a restart: it is kept in a file, which is written before the last fetched
 * message and emptied behind the removals. The replica's own file names the correction in between, so that its loss is noticed.
 */
import { HighwayKey, hashedContent, withHash } from '../../../codec/highway-hash.ts';
import { StoreFormatError } from '../../../store/format/format-error.ts';
import type { DeferredCommitter } from '../../../store/raft/deferred-committer.ts';
import type { Stream } from '../../local/stream.ts';
import { emptyPayload } from '../../stream/candidate.ts';
import { decodeStreamState, type StreamState, withLastSequence } from './stream-state.ts';

/** On the wire and in the file: this byte, a u64 index, and the sender's state there. */
const correctionOp = 255;
const headBytes = 9;
const fileName = 'correction.tnatsd';

export function encodeCorrection(index: number, state: Buffer): Buffer {
  const head = Buffer.alloc(headBytes, correctionOp);
  head.writeBigUInt64LE(BigInt(index), 1);
  return Buffer.concat([head, state]);
}

export const isCorrection = (bytes: Buffer): boolean =>
  bytes[0] === correctionOp && bytes.length > headBytes;

export const indexOfCorrection = (bytes: Buffer): number => Number(bytes.readBigUInt64LE(1));

/** Of what `isCorrection`. Throws FormatError. */
export const stateOfCorrection = (bytes: Buffer): StreamState =>
  decodeStreamState(bytes.subarray(headBytes));

export class Correction {
  private readonly stream: Stream;
  private readonly committer: DeferredCommitter;
  private due: { readonly index: number; readonly state: Buffer } | undefined;

  constructor(stream: Stream, committer: DeferredCommitter) {
    this.stream = stream;
    this.committer = committer;
  }

  /** Call it before the group starts. It calls `onLost` if a correction was due, or may have been, and cannot be read. */
  async open(onLost?: () => void): Promise<void> {
    const { account, name, config, replicaFile } = this.stream;
    const file = config.storage === 'file' && (await account.readSideFile(name, fileName));
    const bytes = file && hashedContent(this.key, file);
    if (bytes && isCorrection(bytes)) this.use(bytes);
    const index = this.due?.index ?? 0;
    const isDamaged = file && file.length > 0 && this.due === undefined;
    if (isDamaged || index < replicaFile.record.correction) onLost?.();
    if ((await replicaFile.update({ correction: index })) && isDamaged) this.write(emptyPayload);
  }

  /** The store lacks messages that the log has not removed yet. */
  get isDue(): boolean {
    return this.due !== undefined;
  }

  /** Takes the place of an earlier one. `through`: the last fetched sequence. False: it cannot be read. */
  keep(sent: Buffer, through: number): boolean {
    try {
      stateOfCorrection(sent);
    } catch (error) {
      if (error instanceof StoreFormatError) return false;
      throw error;
    }
    const state = withLastSequence(sent.subarray(headBytes), through);
    const bytes = Buffer.concat([sent.subarray(0, headBytes), state]);
    this.use(bytes);
    this.write(Buffer.concat(withHash(this.key, [bytes])));
    void this.record();
    return true;
  }

  /** The record follows the file, or an ordinary crash between the two would look like a loss. */
  private async record(): Promise<void> {
    const { due, stream } = this;
    try {
      await this.committer.whenDurable();
    } catch {
      // The committer logs why, and writes the correction again.
      return;
    }
    if (this.due === due && !stream.closed)
      await stream.replicaFile.update({ correction: due?.index ?? 0 });
  }

  /** The log is applied through `index`. Undefined: there is nothing to do. */
  apply(index: number, remove: (state: StreamState) => Promise<void>): Promise<void> | undefined {
    const { due } = this;
    if (due === undefined || index < due.index) return undefined;
    return remove(decodeStreamState(due.state)).then(() => {
      this.due = undefined;
      void this.stream.replicaFile.update({ correction: 0 });
      this.write(emptyPayload);
    });
  }

  private use(bytes: Buffer): void {
    this.due = { index: indexOfCorrection(bytes), state: bytes.subarray(headBytes) };
  }

  private get key(): HighwayKey {
    return HighwayKey.from(this.stream.name);
  }

  private write(bytes: Buffer): void {
    const { account, name, config } = this.stream;
    if (config.storage !== 'file') return;
    this.committer.replace(`${account.storeParts(name).path}/${fileName}`, bytes);
  }
}
