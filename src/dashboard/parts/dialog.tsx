/** The one dialog of the page: something to look at, or the question before a change (see action.tsx). */
import { type ComponentChildren, Fragment } from 'preact';
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import { Shared, useShared } from '../state/shared.ts';
import { Button, Text } from './layout.tsx';

interface Content {
  title: string;
  body: ComponentChildren;
  /** The body has its own button that closes the dialog. */
  hasButtons?: boolean;
}

export const dialog = new Shared<Content | undefined>(undefined);

/** Counts the changes that were made: what shows data loads it again. */
export const changes = new Shared(0);

export const reload = (): void => changes.set(changes.value + 1);

export const closeDialog = (): void => dialog.set(undefined);

// It belongs to the view that opened it, which the browser's Back button leaves.
addEventListener('hashchange', closeDialog);

export function Dialog() {
  const content = useShared(dialog);
  const element = useRef<HTMLDialogElement>(null);
  // No content inherits the state of the one before.
  const key = useMemo(() => Symbol(), [content]);
  useLayoutEffect(
    () => (content ? element.current?.showModal() : element.current?.close()),
    [content],
  );
  return (
    <dialog ref={element} aria-labelledby="dialog-title" onCancel={closeDialog}>
      <h2 id="dialog-title">
        <Text of={content?.title} whole />
      </h2>
      <Fragment key={key}>{content?.body}</Fragment>
      {content && !content.hasButtons && (
        <div class="actions">
          <Button onClick={closeDialog}>Close</Button>
        </div>
      )}
    </dialog>
  );
}
