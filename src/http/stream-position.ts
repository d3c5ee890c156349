/**
 * Where a reader of a stream's events has got to, and how it goes on from there.
 *
 * A sequence alone is not enough, because a stream that is created again gives out the same sequences. So a position also has a
 * time: the reader has seen the messages up to that sequence that are no newer than that time.
 */
import { rfc3339 } from '../base/rfc3339.ts';
import type { Call } from './call.ts';
import { HttpError } from './http-error.ts';
import { asCount, asObject, mayRequestApi, requestApi } from './jetstream-api.ts';
import { isInteger } from './parameters.ts';
import { type ReaderConfig, StreamReader } from './stream-reader.ts';

export interface StreamPosition {
  readonly sequence: number;
  /** Undefined: the reader has given only a sequence. */
  readonly timeNs?: bigint | undefined;
}

export function encodePosition({ sequence, timeNs }: StreamPosition): string {
  return timeNs === undefined ? String(sequence) : `${sequence}-${timeNs}`;
}

/** The text must have passed `isPosition`. */
export function decodePosition(text: string): StreamPosition {
  const [sequence, time] = text.split('-');
  return { sequence: Number(sequence), timeNs: time === undefined ? undefined : BigInt(time) };
}

export function hasSeen(position: StreamPosition, sequence: number, timeNs: bigint): boolean {
  return sequence <= position.sequence && timeNs <= (position.timeNs ?? timeNs);
}

const behind = (sequence: number): ReaderConfig => ({
  deliver_policy: 'by_start_sequence',
  opt_start_seq: sequence + 1,
});

/** Opens the reader where `?start=` says. Returns the position before its first message. */
export async function openAtStart(call: Call, reader: StreamReader): Promise<StreamPosition> {
  const { filter, start = 'all' } = call.args;
  if (isInteger(start)) {
    // It may lie beyond the end of the stream, so no time belongs to it.
    await reader.open(filter, behind(Number(start) - 1));
    return { sequence: Number(start) - 1 };
  }
  await reader.open(filter, { deliver_policy: start });
  return { sequence: reader.startsAfter, timeNs: reader.openedNs };
}

/** Opens the reader so that it misses nothing after the position. It may also get messages for which `hasSeen` is true. */
export async function openAfter(
  call: Call,
  reader: StreamReader,
  { sequence, timeNs }: StreamPosition,
): Promise<void> {
  const { filter, start } = call.args;
  if (timeNs !== undefined) {
    await reader.open(filter, { deliver_policy: 'by_start_time', opt_start_time: rfc3339(timeNs) });
    // Otherwise messages were removed, or are older than the position although they come after it.
    if (reader.startsAfter <= sequence) return;
  } else if (sequence > 0 && sequence + 1 !== Number(start)) {
    const last = await lastSequence(call);
    if (sequence > last)
      throw new HttpError(
        409,
        `the stream ends at sequence ${last}, so it is not the one that had the event ${sequence}; start again without that id`,
      );
  }
  await reader.open(filter, behind(sequence));
}

async function lastSequence(call: Call): Promise<number> {
  const { stream = '', filter } = call.args;
  const subject = `STREAM.INFO.${stream}`;
  if (mayRequestApi(call, subject))
    return asCount(asObject((await requestApi(call, subject))['state'])['last_seq']);
  const probe = new StreamReader(call, stream);
  try {
    await probe.open(filter, { deliver_policy: 'new' });
    return probe.startsAfter;
  } finally {
    probe.close();
  }
}
