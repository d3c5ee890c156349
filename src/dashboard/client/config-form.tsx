/** Forms that make and change the configuration of a stream or consumer; the server checks the result. */
import { useState } from 'preact/hooks';
import { reasonOf } from '../format.ts';
import { Action, type Answer, type Target } from '../parts/action.tsx';
import { Choice, Field, type Values, valuesOf } from '../parts/form.tsx';
import { Note, Problem } from '../parts/layout.tsx';
import type { Submission } from '../parts/submission.ts';
import type { Config, ConfigField } from './config-fields.ts';
import { mergeEdits } from './config-merge.ts';
import { checkedName, parseExactly } from './jetstream-api.ts';

const jsonField = 'Configuration';

export function NewConfig({
  label,
  title,
  fields,
  create,
}: {
  label: string;
  title: string;
  fields: ConfigField[];
  create: (name: string, config: Config, submission: Submission) => Promise<unknown>;
}) {
  const run = (values: Values, submission: Submission) =>
    create(checkedName(values('Name').trim()), withValues({}, fields, values, true), submission);
  return (
    <Action label={label} title={title} verb="Create" run={run}>
      <Field name="Name" />
      <Fields fields={fields} config={{}} />
    </Action>
  );
}

interface EditProps<Info> {
  title: string;
  target: Target<Info>;
  fields: ConfigField[];
  /** Gets the present configuration with the user's edits. */
  save: (config: Config, answer: Answer<Info>) => Promise<unknown>;
}

export function EditConfig<Info extends { config: Config }>(props: EditProps<Info>) {
  const { title, target, save } = props;
  const fields = props.fields.filter(({ isFixed }) => !isFixed);
  function run(values: Values, answer: Answer<Info>) {
    const [seen, current] = [answer.seen.config, answer.current.config];
    const edited = answer.data.has(jsonField)
      ? parsed(values(jsonField))
      : withValues(seen, fields, values, false);
    const { config, conflicts } = mergeEdits(seen, edited, current);
    const changes = conflicts.map((key) => changeText(fields, seen, key, current[key])).join('; ');
    if (changes !== '')
      answer.confirm({
        text: `Somebody else has changed this in the meantime: ${changes}. Continue to replace it with your value.`,
      });
    return save(config, answer);
  }
  const body = ({ config }: Info) => <Editor fields={fields} config={config} />;
  return <Action label="Edit" title={title} verb="Save" target={target} body={body} run={run} />;
}

/** In the words of the form, if it has a field for this key. */
function changeText(fields: ConfigField[], seen: Config, key: string, value: unknown): string {
  const changed = { ...seen, [key]: value };
  const field = fields.find((one) => one.textOf(changed) !== one.textOf(seen));
  const text = field ? field.textOf(changed) : JSON.stringify(value);
  return `${field?.label ?? key} is now ${text || 'empty'}`;
}

function Editor({ fields, config }: { fields: ConfigField[]; config: Config }) {
  const [{ json, error }, setState] = useState<{ json?: string; error?: string }>({});
  function showJson(form: HTMLFormElement): void {
    try {
      const typed = withValues(config, fields, valuesOf(new FormData(form)), false);
      setState({ json: JSON.stringify(typed, null, 2) });
    } catch (thrown) {
      setState({ error: reasonOf(thrown) });
    }
  }
  return json === undefined ? (
    <>
      <Fields fields={fields} config={config} />
      <Note>
        Only the fields that you edit are changed.{' '}
        <button type="button" onClick={(event) => showJson(event.currentTarget.form!)}>
          Edit all as JSON
        </button>
      </Note>
      <Problem text={error} />
    </>
  ) : (
    <>
      <Field name={jsonField} rows={18} value={json} />
      <Note>Durations in JSON are in nanoseconds. Only the values that you edit are changed.</Note>
    </>
  );
}

function Fields({ fields, config }: { fields: ConfigField[]; config: Config }) {
  return (
    <div class="fields">
      {fields.map((field) => {
        const { label, options, placeholder = '' } = field;
        const text = field.textOf(config);
        return options ? (
          <Choice key={label} name={label} options={[...new Set([text, ...options])]} />
        ) : (
          <Field key={label} name={label} value={text} placeholder={placeholder} optional />
        );
      })}
    </div>
  );
}

/** What the user has not touched stays as it is, to the last digit. */
function withValues(config: Config, fields: ConfigField[], values: Values, isNew: boolean): Config {
  let result = config;
  for (const field of fields) {
    const text = values(field.label);
    // A text field drops line breaks.
    const isUntouched = text === field.textOf(config).replace(/[\r\n]/g, '');
    // The server's defaults are not those of the choices; metadata is better left out.
    if (isUntouched && !(isNew && field.options && text !== 'none')) continue;
    try {
      result = { ...result, ...field.membersOf(text.trim(), result) };
    } catch (error) {
      throw new Error(`${field.label}: ${reasonOf(error)}`);
    }
  }
  return result;
}

function parsed(text: string): Config {
  try {
    const config = parseExactly(text);
    if (config?.constructor === Object) return config;
    throw new Error('it must be an object');
  } catch (error) {
    throw new Error(`The configuration is not valid JSON: ${reasonOf(error)}`);
  }
}
