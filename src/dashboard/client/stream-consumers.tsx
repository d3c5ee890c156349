import { useState } from 'preact/hooks';
import { rowsPerPage } from '../../monitor/dashboard/documents.ts';
import { count, time } from '../format.ts';
import { Badge, Card, Problem, Text } from '../parts/layout.tsx';
import {
  actionsColumn,
  type Column,
  nameColumn,
  numberColumn,
  Pager,
  Table,
} from '../parts/table.tsx';
import { ConsumerActions, NewConsumer } from './consumer-actions.tsx';
import { DeviceOfConsumer, isOfMqtt } from './consumer-device.tsx';
import { api, type ConsumerInfo } from './jetstream-api.ts';
import { Loading } from './loading.tsx';
import { session } from './session.ts';
import { useFollowed } from './use-answer.ts';

interface ConsumerPage {
  total: number;
  offset: number;
  consumers: ConsumerInfo[];
  /** Those whose server does not answer. */
  missing?: string[];
}

const nameColumns: Column<ConsumerInfo>[] = [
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
];

const progressColumns: Column<ConsumerInfo>[] = [
  numberColumn('Lag', (info) => count(info.num_pending)),
  numberColumn('Unacked', (info) => count(info.num_ack_pending)),
];

const consumerActions = actionsColumn((info: ConsumerInfo) => <ConsumerActions {...info} />);

/** `hasProgress`: the page has no other list with the progress of all these consumers. */
export function StreamConsumers({ stream, hasProgress }: { stream: string; hasProgress: boolean }) {
  const [offset, setOffset] = useState(0);
  const { value: page, error } = useFollowed(`${offset}`, () =>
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
        columns={[...nameColumns, ...(hasProgress ? progressColumns : []), consumerActions]}
        keyOf={({ name }) => name}
        rows={page?.consumers.slice(0, rowsPerPage)}
        empty={
          page?.missing ? 'This stream has no other consumers.' : 'This stream has no consumers.'
        }
      />
      <Pager page={page} onTurn={setOffset} />
    </Card>
  );
}
