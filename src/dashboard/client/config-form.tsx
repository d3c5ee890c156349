/** Forms that make and change the configuration of a stream or consumer; the server checks the result. */
import { reasonOf } from '../format.ts';
import { Action } from '../parts/dialog.tsx';
import { Choice, Field, type Values } from '../parts/form.tsx';
import { Note } from '../parts/layout.tsx';
import type { Config, ConfigField } from './config-fields.ts';
import { checkedName, parseExactly } from './jetstream-api.ts';

const warning = 'Changes take effect immediately. Lower limits of a stream can remove messages.';

export function NewConfig({
  label,
  title,
  fields,
  create,
}: {
  label: string;
  title: string;
  fields: ConfigField[];
  create: (name: string, config: Config) => Promise<unknown>;
}) {
  const run = (values: Values) =>
    create(checkedName(values('Name').trim()), withValues({}, fields, values, true));
  return (
    <Action label={label} title={title} verb="Create" run={run}>
      <Field name="Name" />
      <Fields fields={fields} config={{}} />
    </Action>
  );
}

interface EditProps {
  title: string;
  config: Config;
  save: (config: Config) => Promise<unknown>;
}

export function EditConfig({ fields, ...edit }: EditProps & { fields: ConfigField[] }) {
  const { title, config, save } = edit;
  const open = fields.filter(({ isFixed }) => !isFixed);
  const run = (values: Values) => save(withValues(config, open, values, false));
  return (
    <Action label="Edit" title={title} verb="Save" run={run}>
      <Fields fields={open} config={config} />
      <Note>
        {warning} <EditJson {...edit} />
      </Note>
    </Action>
  );
}

function EditJson({ title, config, save }: EditProps) {
  const run = (values: Values) => save(parsed(values('Configuration')));
  return (
    <Action label="Edit all as JSON" title={title} verb="Save" run={run}>
      <Field name="Configuration" rows={18} value={JSON.stringify(config, null, 2)} />
      <Note>Durations in JSON are in nanoseconds. {warning}</Note>
    </Action>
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
    return parseExactly(text);
  } catch (error) {
    throw new Error(`The configuration is not valid JSON: ${reasonOf(error)}`);
  }
}
