/**
 * A button that asks before it changes something. What the page shows may be old, so an action does not use it. It reads its
 * target when the dialog opens, to show it, and again when the user answers, to act on it.
 */
import type { ComponentChildren } from 'preact';
import { useEffect, useLayoutEffect, useState } from 'preact/hooks';
import { reasonOf } from '../format.ts';
import type { Loaded } from '../state/use-document.ts';
import { closeDialog, dialog, reload } from './dialog.tsx';
import { Form, type FormProps, type Values } from './form.tsx';
import { Button, Note, Problem } from './layout.tsx';
import type { Submission } from './submission.ts';

export interface Target<State> {
  read(signal: AbortSignal): Promise<State>;
  /** The present state. Throws if it is no longer the thing that the user has seen. */
  readAgain(seen: State): Promise<State>;
}

export interface Answer<State> extends Submission {
  /** What the dialog has shown. */
  seen: State;
  current: State;
}

interface Question<State> extends Pick<FormProps, 'verb' | 'dangerous'> {
  /** Only an action that creates something has none. */
  target?: Target<State>;
  run: (values: Values, answer: Answer<State>) => unknown;
  body?: (seen: State) => ComponentChildren;
  /** The part of the body that does not depend on the target. */
  children?: ComponentChildren;
}

export function Action<State = undefined>({
  label,
  title,
  ...question
}: Question<State> & { label?: string; title: string }) {
  const ask = () => dialog.set({ title, body: <Asked {...question} />, hasButtons: true });
  return (
    <Button class={question.dangerous ? 'danger' : ''} onClick={ask}>
      {label ?? question.verb}
    </Button>
  );
}

function Asked<State>({ target, run, body, children, ...form }: Question<State>) {
  const loaded = useRead(target);
  const isReady = 'value' in loaded;
  const seen = loaded.value as State;
  async function answer(values: Values, submission: Submission): Promise<void> {
    try {
      const current = target ? await target.readAgain(seen) : seen;
      submission.signal.throwIfAborted();
      await run(values, { ...submission, seen, current });
      if (!submission.signal.aborted) closeDialog();
    } finally {
      // Work that has failed or was cancelled may have been done in part.
      reload();
    }
  }
  // Cancel comes first, and has the keyboard where there is no field.
  useLayoutEffect(
    () =>
      document.querySelector<HTMLElement>('dialog :is(input, select, textarea, button)')?.focus(),
    [isReady],
  );
  const cancel = <Button onClick={closeDialog}>Cancel</Button>;
  return (
    <Form {...form} run={answer} disabled={!isReady} buttons={cancel}>
      {isReady && body?.(seen)}
      {isReady && children}
      {!isReady && (loaded.error ? <Problem text={loaded.error} /> : <Note>Loading…</Note>)}
    </Form>
  );
}

function useRead<State>(target: Target<State> | undefined): Loaded<State> {
  const [loaded, setLoaded] = useState<Loaded<State>>(target ? {} : { value: undefined });
  useEffect(() => {
    const stop = new AbortController();
    target?.read(stop.signal).then(
      (value) => setLoaded({ value }),
      (error) => setLoaded({ error: reasonOf(error) }),
    );
    return () => stop.abort();
  }, []);
  return loaded;
}
