/** A place in a stream, by its sequence or its time. */
import { Field, type Values } from '../parts/form.tsx';
import { getMessage } from './jetstream-api.ts';
import { parseCount, parseTime } from './quantities.ts';

export function StartFields() {
  return (
    <>
      <Field name="From sequence" optional />
      <Field name="From time" placeholder="15m ago, or 14:30" optional />
    </>
  );
}

/** Undefined: both fields are empty. */
export async function startOf(stream: string, values: Values): Promise<number | undefined> {
  const [sequence, time] = [values('From sequence').trim(), values('From time').trim()];
  if (sequence && time) throw new Error('Enter a sequence or a time, not both');
  if (sequence) return Math.max(1, parseCount(sequence));
  if (!time) return undefined;
  const date = parseTime(time);
  const first = await getMessage(stream, { start_time: date.toISOString(), next_by_subj: '>' }, 0);
  if (first === undefined)
    throw new Error(`No messages were stored since ${date.toLocaleString('sv')}`);
  return first.sequence;
}
