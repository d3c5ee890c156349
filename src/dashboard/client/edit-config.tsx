import { reasonOf } from '../format.ts';
import { Action } from '../parts/dialog.tsx';
import { Field } from '../parts/form.tsx';
import { Note } from '../parts/layout.tsx';
import { parseExactly } from './jetstream-api.ts';

/** The configuration of a stream or consumer as JSON; the server checks it. */
export function EditConfig({
  title,
  config,
  save,
}: {
  title: string;
  config: object;
  save: (config: object) => Promise<unknown>;
}) {
  return (
    <Action
      label="Edit"
      title={title}
      verb="Save"
      run={(values) => save(parsed(values('Configuration')))}
    >
      <Field name="Configuration" rows={18} value={JSON.stringify(config, null, 2)} />
      <Note>
        Durations are nanoseconds. Lower limits take effect at once, and can remove messages.
      </Note>
    </Action>
  );
}

function parsed(text: string): object {
  try {
    return parseExactly(text);
  } catch (error) {
    throw new Error(`The configuration is no JSON: ${reasonOf(error)}`);
  }
}
