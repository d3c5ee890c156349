/** A form whose values are read when it is sent. It shows what came of that. */
import type { ComponentChildren } from 'preact';
import { useId, useState } from 'preact/hooks';
import { reasonOf } from '../format.ts';
import { Problem, Text } from './layout.tsx';

/** The text of a field by its name; '' if there is none. */
export type Values = (name: string) => string;

export interface FormProps {
  /** The label of its button. */
  verb: string;
  /** Throws what went wrong. A string that it gives is shown. */
  run: (values: Values, data: FormData) => unknown;
  inline?: boolean;
  dangerous?: boolean;
  buttons?: ComponentChildren;
  children?: ComponentChildren;
}

export function Form({ verb, run, inline, dangerous, buttons, children }: FormProps) {
  const [state, setState] = useState<{ busy?: boolean; error?: string; result?: unknown }>({});
  async function send(data: FormData): Promise<void> {
    setState({ busy: true });
    try {
      setState({ result: await run((name) => String(data.get(name) ?? ''), data) });
    } catch (error) {
      setState({ error: reasonOf(error) });
    }
  }
  function onSubmit(event: Event): void {
    event.preventDefault();
    if (!state.busy) void send(new FormData(event.currentTarget as HTMLFormElement));
  }
  return (
    <form class={inline ? 'inline' : ''} onSubmit={onSubmit}>
      {children}
      <div class="actions">
        {buttons}
        <button
          type="submit"
          class={dangerous ? 'primary danger' : 'primary'}
          aria-disabled={state.busy}
        >
          {verb}
        </button>
        <output>{typeof state.result === 'string' && <Text of={state.result} />}</output>
      </div>
      <Problem text={state.error} />
    </form>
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
