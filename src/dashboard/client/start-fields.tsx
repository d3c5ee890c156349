/** A place in a stream, by its sequence or its time. */
import { Field } from '../parts/form.tsx';
import { getMessage } from './jetstream-api.ts';
import { parseCount, parseTime } from './quantities.ts';

export function StartFields({ sequence, time }: { sequence?: string; time?: string }) {
  return (
    <>
      <Field name="From sequence" value={sequence} optional />
      <Field name="From time" value={time} placeholder="15m ago, or 14:30" optional />
    </>
  );
}

/** Undefined: both fields are empty. */
export async function startOf(
  stream: string,
  sequenceText: string,
  timeText: string,
): Promise<number | undefined> {
  const [sequence, time] = [sequenceText.trim(), timeText.trim()];
  if (sequence && time) throw new Error('Enter a sequence or a time, not both');
  if (sequence) return Math.max(1, parseCount(sequence));
  if (!time) return undefined;
  const date = parseTime(time);
  const first = await getMessage(stream, { start_time: date.toISOString(), next_by_subj: '>' }, 0);
  if (first === undefined)
    throw new Error(`No messages were stored since ${date.toLocaleString('sv')}`);
  return first.sequence;
}
