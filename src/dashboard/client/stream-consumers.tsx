import { useState } from 'preact/hooks';
import { rowsPerPage } from '../../monitor/dashboard/documents.ts';
import { count, time } from '../format.ts';
import { Action } from '../parts/dialog.tsx';
import { Field, type Values } from '../parts/form.tsx';
import { Badge, Card, Note, Problem, Text } from '../parts/layout.tsx';
import { type Column, nameColumn, numberColumn, Pager, Table } from '../parts/table.tsx';
import { type Config, consumerFields } from './config-fields.ts';
import { EditConfig, NewConfig } from './config-form.tsx';
import { DeviceOfConsumer, isOfMqtt } from './consumer-device.tsx';
import { api, type ConsumerInfo } from './jetstream-api.ts';
import { Loading } from './loading.tsx';
import { parseDuration } from './quantities.ts';
import { session } from './session.ts';
import { StartFields, startOf } from './start-fields.tsx';
import { useAnswer } from './use-answer.ts';

interface ConsumerPage {
  total: number;
  offset: number;
  consumers: ConsumerInfo[];
  /** Those whose server does not answer. */
  missing?: string[];
}

const columns: Column<ConsumerInfo>[] = [
  nameColumn('Consumer', ({ name, paused, config, stream_name: stream }) => (
    <>
      <Text of={name} />{' '}
      {isOfMqtt(stream) && (
        <DeviceOfConsumer account={session.value.account} stream={stream} name={name} />
      )}
      {paused && <Badge tone="warn">paused until {time(config.pause_until)}</Badge>}
    </>
  )),
  nameColumn('Filter', ({ config }) => config.filter_subject ?? config.filter_subjects?.join(', ')),
  numberColumn('Lag', (info) => count(info.num_pending)),
  numberColumn('Unacked', (info) => count(info.num_ack_pending)),
  numberColumn('Actions', (info) => <ConsumerActions {...info} />),
];

export function StreamConsumers({ stream }: { stream: string }) {
  const [offset, setOffset] = useState(0);
  const { value: page, error } = useAnswer(`${offset}`, () =>
    api<ConsumerPage>(`CONSUMER.LIST.${stream}`, {
      offset,
    }),
  );
  return (
    <Card title="Manage consumers" tools={<NewConsumer stream={stream} />}>
      <Problem text={error} />
      <Problem
        text={
          page?.missing &&
          `These consumers are unavailable because their server does not respond: ${page.missing.join(', ')}`
        }
      />
      <Loading when={!page && !error} />
      <Table
        label="Manage consumers"
        columns={columns}
        rows={page?.consumers.slice(0, rowsPerPage)}
        empty={
          page?.missing ? 'This stream has no other consumers.' : 'This stream has no consumers.'
        }
      />
      <Pager page={page} onTurn={setOffset} />
    </Card>
  );
}

/** With the filter in the subject, as the clients do: permissions may depend on it. */
function saveConsumer(stream: string, name: string, config: Config, action: 'create' | 'update') {
  const subject = ['CONSUMER.CREATE', stream, name, config.filter_subject]
    .filter(Boolean)
    .join('.');
  return api(subject, { stream_name: stream, config, action });
}

function NewConsumer({ stream }: { stream: string }) {
  return (
    <NewConfig
      label="New consumer"
      title={`New pull consumer of ${stream}`}
      fields={consumerFields}
      create={(name, config) =>
        saveConsumer(stream, name, { ...config, durable_name: name }, 'create')
      }
    />
  );
}

function ResetConsumer({ stream_name: stream, name, ack_floor: floor }: ConsumerInfo) {
  async function reset(values: Values): Promise<unknown> {
    const seq = await startOf(stream, values);
    return api(`CONSUMER.RESET.${stream}.${name}`, seq === undefined ? undefined : { seq });
  }
  return (
    <Action verb="Reset" title={`Reset the consumer ${name}?`} run={reset}>
      <Note>
        The consumer delivers all messages again from the position that you enter, and skips earlier
        messages. A work queue or interest stream removes the skipped messages. If both fields are
        empty, delivery starts after the ack floor, which was {count(floor.stream_seq)}.
      </Note>
      <StartFields />
    </Action>
  );
}

export function ConsumerActions(info: ConsumerInfo) {
  const { stream_name: stream, name, config, paused } = info;
  const pause = (body?: object) => api(`CONSUMER.PAUSE.${stream}.${name}`, body);
  return (
    <>
      {paused ? (
        <Action verb="Resume" title={`Resume the consumer ${name}?`} run={() => pause()} />
      ) : (
        <Action
          verb="Pause"
          title={`Pause the consumer ${name}?`}
          run={(values) => pause({ pause_until: timeIn(values('For')) })}
        >
          <Field name="For" value="1h" />
        </Action>
      )}
      <ResetConsumer {...info} />
      <EditConfig
        fields={consumerFields}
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
        <Note>The position of the consumer in the stream will be lost.</Note>
      </Action>
    </>
  );
}

function timeIn(duration: string): string {
  const ms = parseDuration(duration) / 1e6;
  if (ms < 1000) throw new Error('A pause must last at least 1s');
  return new Date(Date.now() + ms).toISOString();
}
