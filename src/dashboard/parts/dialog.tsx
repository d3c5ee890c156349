/** The one dialog of the page: something to look at, or the question before a change. */
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { Shared, useShared } from '../state/shared.ts';
import { Form, type FormProps } from './form.tsx';
import { Button, Text } from './layout.tsx';

interface Content {
  title: string;
  body?: ComponentChildren;
}

export type Question = Content & Pick<FormProps, 'verb' | 'run' | 'dangerous'>;

export const dialog = new Shared<Content | Question | undefined>(undefined);

/** Counts the changes that were made: what shows data loads it again. */
export const changes = new Shared(0);

export const reload = (): void => changes.set(changes.value + 1);

const close = (): void => dialog.set(undefined);

// It belongs to the view that opened it, which the browser's Back button leaves.
addEventListener('hashchange', close);

export function Dialog() {
  const content = useShared(dialog);
  const element = useRef<HTMLDialogElement>(null);
  useLayoutEffect(
    () => (content ? element.current?.showModal() : element.current?.close()),
    [content],
  );
  return (
    <dialog ref={element} aria-labelledby="dialog-title" onCancel={close}>
      <h2 id="dialog-title">
        <Text of={content?.title} whole />
      </h2>
      {content &&
        ('run' in content ? (
          <Asked question={content} />
        ) : (
          <>
            {content.body}
            <div class="actions">
              <Button onClick={close}>Close</Button>
            </div>
          </>
        ))}
    </dialog>
  );
}

function Asked({ question }: { question: Question }) {
  const run: FormProps['run'] = async (values, data) => {
    await question.run(values, data);
    if (dialog.value === question) close();
    reload();
  };
  // Cancel comes first, and has the keyboard where there is no field.
  return (
    <Form {...question} run={run} buttons={<Button onClick={close}>Cancel</Button>}>
      {question.body}
    </Form>
  );
}

/** A button that asks before it does something. */
export function Action({
  label,
  children: body,
  ...question
}: Question & { label?: string; children?: ComponentChildren }) {
  return (
    <Button
      class={question.dangerous ? 'danger' : ''}
      onClick={() => dialog.set({ ...question, body })}
    >
      {label ?? question.verb}
    </Button>
  );
}
