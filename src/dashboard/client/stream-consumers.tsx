import { useState } from 'preact/hooks';
import { rowsPerPage } from '../../monitor/dashboard/documents.ts';
import { count, time } from '../format.ts';
import { Action } from '../parts/dialog.tsx';
import { Choice, Field, type Values } from '../parts/form.tsx';
import { Badge, Card, Note, Problem, Text } from '../parts/layout.tsx';
import { type Column, numberColumn, Pager, Table, textColumn } from '../parts/table.tsx';
import { EditConfig } from './edit-config.tsx';
import { api, checkedName } from './jetstream-api.ts';
import { useAnswer } from './use-answer.ts';

interface ConsumerInfo {
  stream_name: string;
  name: string;
  config: { filter_subject?: string; filter_subjects?: string[]; pause_until?: string };
  num_pending: number;
  num_ack_pending: number;
  paused?: boolean;
}

const columns: Column<ConsumerInfo>[] = [
  textColumn('Consumer', ({ name, paused, config }) => (
    <>
      <Text of={name} />{' '}
      {paused && <Badge tone="warn">paused until {time(config.pause_until)}</Badge>}
    </>
  )),
  textColumn('Filter', ({ config }) => config.filter_subject ?? config.filter_subjects?.join(', ')),
  numberColumn('Lag', (info) => count(info.num_pending)),
  numberColumn('Unacked', (info) => count(info.num_ack_pending)),
  numberColumn('Actions', (info) => <ConsumerActions {...info} />),
];

export function StreamConsumers({ stream }: { stream: string }) {
  const [offset, setOffset] = useState(0);
  const { value: page, error } = useAnswer(`${offset}`, () =>
    api<{ total: number; offset: number; consumers: ConsumerInfo[] }>(`CONSUMER.LIST.${stream}`, {
      offset,
    }),
  );
  return (
    <Card title="Consumers" tools={<NewConsumer stream={stream} />}>
      <Problem text={error} />
      <Table
        label="Consumers"
        columns={columns}
        rows={page?.consumers.slice(0, rowsPerPage)}
        empty="It has none."
      />
      <Pager page={page} onTurn={setOffset} />
    </Card>
  );
}

/** With the filter in the subject, as the clients do: permissions may depend on it. */
function saveConsumer(
  stream: string,
  name: string,
  config: ConsumerInfo['config'],
  action: 'create' | 'update',
) {
  const subject = ['CONSUMER.CREATE', stream, name, config.filter_subject]
    .filter(Boolean)
    .join('.');
  return api(subject, { stream_name: stream, config, action });
}

function NewConsumer({ stream }: { stream: string }) {
  function create(values: Values) {
    const name = checkedName(values('Name').trim());
    const config = {
      durable_name: name,
      filter_subject: values('Filter').trim(),
      deliver_policy: values('Deliver'),
      ack_policy: values('Acknowledge'),
    };
    return saveConsumer(stream, name, config, 'create');
  }
  return (
    <Action
      label="New consumer"
      title={`New pull consumer of ${stream}`}
      verb="Create"
      run={create}
    >
      <Field name="Name" />
      <Field name="Filter" optional />
      <Choice name="Deliver" options={['all', 'new', 'last', 'last_per_subject']} />
      <Choice name="Acknowledge" options={['explicit', 'all', 'none']} />
    </Action>
  );
}

function ConsumerActions({ stream_name: stream, name, config, paused }: ConsumerInfo) {
  const pause = (body?: object) => api(`CONSUMER.PAUSE.${stream}.${name}`, body);
  return (
    <>
      {paused ? (
        <Action verb="Resume" title={`Resume the consumer ${name}?`} run={() => pause()} />
      ) : (
        <Action
          verb="Pause"
          title={`Pause the consumer ${name}?`}
          run={(values) => pause({ pause_until: timeIn(Number(values('Minutes'))) })}
        >
          <Field name="Minutes" type="number" value="60" />
        </Action>
      )}
      <EditConfig
        title={`Change the consumer ${name}?`}
        config={config}
        save={(next) => saveConsumer(stream, name, next, 'update')}
      />
      <Action
        dangerous
        verb="Delete"
        title={`Delete the consumer ${name}?`}
        run={() => api(`CONSUMER.DELETE.${stream}.${name}`)}
      >
        <Note>Its place in the stream is lost.</Note>
      </Action>
    </>
  );
}

function timeIn(minutes: number): string {
  if (minutes <= 0) throw new Error('A pause lasts at least 1 minute');
  return new Date(Date.now() + minutes * 60_000).toISOString();
}
