/** A form whose values are read when it is sent. It shows what came of that. */
import type { ComponentChildren } from 'preact';
import { useEffect, useId, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { reasonOf } from '../format.ts';
import { Problem, Text } from './layout.tsx';
import {
  checkAccepted,
  type Progress,
  type Submission,
  Unconfirmed,
  type Warning,
} from './submission.ts';

/** The text of a field by its name; '' if there is none. */
export type Values = (name: string) => string;

export interface FormProps {
  /** The label of its button. */
  verb: string;
  /** Throws what went wrong. A string that it gives is shown. */
  run: (values: Values, submission: Submission) => unknown;
  inline?: boolean;
  dangerous?: boolean;
  disabled?: boolean;
  buttons?: ComponentChildren;
  children?: ComponentChildren;
}

interface Outcome {
  busy?: boolean;
  error?: string;
  result?: unknown;
  /** The last one waits for Continue; the user has accepted the others. */
  warnings?: Warning[];
}

export const valuesOf =
  (data: FormData): Values =>
  (name) =>
    String(data.get(name) ?? '');

export function Form({ verb, run, inline, dangerous, disabled, buttons, children }: FormProps) {
  const { outcome, progress, send, forget } = useSubmission(run);
  const { busy, error, result, warnings } = outcome;
  function onSubmit(event: Event): void {
    event.preventDefault();
    send(event.currentTarget as HTMLFormElement, []);
  }
  return (
    <form class={inline ? 'inline' : ''} onSubmit={onSubmit} onInput={warnings && forget}>
      {children}
      {progress && (
        <p role="status">
          <progress aria-label="Done" value={progress.part} max={progress.of} /> {progress.text}
        </p>
      )}
      <div class="actions">
        {buttons}
        <button
          type="submit"
          class={dangerous ? 'primary danger' : 'primary'}
          aria-disabled={busy}
          disabled={disabled}
        >
          {verb}
        </button>
        <output>{typeof result === 'string' && <Text of={result} />}</output>
      </div>
      <Problem text={error} />
      {warnings && (
        <Confirmation warning={warnings.at(-1)!} onAccept={(form) => send(form, warnings)} />
      )}
    </form>
  );
}

function useSubmission(run: FormProps['run']) {
  const [outcome, setOutcome] = useState<Outcome>({});
  const [progress, report] = useState<Progress | undefined>(undefined);
  const stop = useMemo(() => new AbortController(), []);
  useLayoutEffect(() => () => stop.abort(), []);
  async function submit(data: FormData, accepted: Warning[]): Promise<Outcome> {
    const confirm = (warning: Warning) => checkAccepted(warning, accepted);
    try {
      return { result: await run(valuesOf(data), { data, signal: stop.signal, report, confirm }) };
    } catch (error) {
      if (error instanceof Unconfirmed) return { warnings: [...accepted, error.warning] };
      return { error: reasonOf(error) };
    }
  }
  function send(form: HTMLFormElement, accepted: Warning[]): void {
    if (outcome.busy) return;
    setOutcome({ busy: true });
    report(undefined);
    void submit(new FormData(form), accepted).then(setOutcome);
  }
  return { outcome, progress, send, forget: () => setOutcome({}) };
}

/** It has a button of its own, so that a second Enter or click does not accept it unread. */
function Confirmation(props: { warning: Warning; onAccept: (form: HTMLFormElement) => void }) {
  const element = useRef<HTMLButtonElement>(null);
  useEffect(() => {
    element.current?.scrollIntoView({ block: 'nearest' });
  }, []);
  return (
    <div class="problem warn confirmation" role="alert">
      <Text of={props.warning.text} whole />{' '}
      <button type="button" ref={element} onClick={() => props.onAccept(element.current!.form!)}>
        Continue
      </button>
    </div>
  );
}

interface FieldProps {
  /** Also its label. */
  name: string;
  value?: string | undefined;
  placeholder?: string;
  type?: 'password' | 'number' | 'file';
  /** For text of several lines. */
  rows?: number;
  optional?: boolean;
}

export function Field({ name, value = '', placeholder = '', type, rows, optional }: FieldProps) {
  const id = useId();
  const shared = {
    id,
    name,
    placeholder,
    defaultValue: value,
    required: !optional,
    spellcheck: false,
    autocapitalize: 'off',
  } as const;
  return (
    <div class="field">
      <label for={id}>{name}</label>
      {rows ? (
        <textarea {...shared} rows={rows} autocomplete="off" />
      ) : (
        <input {...shared} type={type as 'text'} />
      )}
    </div>
  );
}

export function Choice({
  name,
  options,
  onChoose,
}: {
  name: string;
  options: string[];
  onChoose?: (option: string) => void;
}) {
  const id = useId();
  return (
    <div class="field">
      <label for={id}>{name}</label>
      <select id={id} name={name} onChange={(event) => onChoose?.(event.currentTarget.value)}>
        {options.map((option) => (
          <option key={option}>{option}</option>
        ))}
      </select>
    </div>
  );
}
