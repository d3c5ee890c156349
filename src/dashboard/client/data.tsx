/** The streams, buckets and object stores of the user's account. */
import { bytes, count } from '../format.ts';
import { reload } from '../parts/dialog.tsx';
import { Field, Form } from '../parts/form.tsx';
import { Badge, Button, Card, Link, Problem, Tabs, Text } from '../parts/layout.tsx';
import {
  type Column,
  nameColumn,
  numberColumn,
  Pager,
  Search,
  Table,
  textColumn,
} from '../parts/table.tsx';
import { linkTo, linkToStream, type ViewProps } from '../state/route.ts';
import { isForbidden, type StreamInfo, streamInfo, streamNames } from './jetstream-api.ts';
import { Loading } from './loading.tsx';
import { MqttDevices, RetainedTopics } from './mqtt-devices.tsx';
import { session } from './session.ts';
import { NewStream } from './stream-actions.tsx';
import { kindOf, plainStream, type StreamKind, streamKinds } from './stream-kinds.ts';
import { useAnswer, useEach, useNames } from './use-answer.ts';
import { WithAccount } from './with-account.tsx';

const tabs = {
  ...Object.fromEntries(
    streamKinds.map(({ label, noun }) => [label, linkTo('data', { kind: noun })]),
  ),
  MQTT: linkTo('data', { kind: 'mqtt' }),
};

/** A stream is listed also if its server is down, or the user may not look at it. */
type Row = { stream: string; error: string | undefined } & Partial<StreamInfo>;

function Unanswered({ error }: Pick<Row, 'error'>) {
  if (error === undefined) return <small>Waiting for its server…</small>;
  return (
    <>
      <Badge tone={isForbidden(error) ? 'plain' : 'bad'}>
        {isForbidden(error) ? 'not allowed' : 'unavailable'}
      </Badge>{' '}
      <Text of={error} />
    </>
  );
}

const pageOf = (stream: string): string => linkToStream(session.value.account, stream, 'messages');

const columns: Column<Row>[] = [
  nameColumn('Name', ({ stream }) => (
    <Link to={pageOf(stream)} text={stream.slice(kindOf(stream).prefix.length)} />
  )),
  nameColumn('Subjects', ({ config, error }) =>
    config ? config.subjects?.join(', ') : <Unanswered error={error} />,
  ),
  textColumn('Storage', ({ config }) => config?.storage),
  textColumn('Leader', ({ cluster }) => cluster?.leader),
  numberColumn('Replicas', ({ config }) => count(config?.num_replicas)),
  numberColumn('Messages', ({ state }) => count(state?.messages)),
  numberColumn('Size', ({ state }) => state && bytes(state.bytes)),
];

export function Data({ status, args }: ViewProps) {
  const noun = args.get('kind');
  const kind = streamKinds.find((one) => one.noun === noun) ?? plainStream;
  return (
    <WithAccount status={status} account={args.get('account') ?? ''}>
      {noun === 'mqtt' ? <Mqtt /> : <StreamList kind={kind} />}
    </WithAccount>
  );
}

function StreamList({ kind }: { kind: StreamKind }) {
  const { value: names, error } = useAnswer('', streamNames);
  const { shown, search, pager } = useNames(names?.filter((name) => kindOf(name) === kind) ?? []);
  const infos = useEach(shown, streamInfo);
  const rowOf = (stream: string): Row => ({
    ...infos.get(stream)?.value,
    stream,
    error: infos.get(stream)?.error,
  });
  const tools = (
    <>
      <Tabs label="Kinds" links={tabs} current={kind.label} />
      <Search label={kind.label} {...search} />
      <Button onClick={reload}>Refresh</Button>
      <NewStream kind={kind} />
    </>
  );
  return (
    <Card title={`Account ${session.value.account ?? ''}`} tools={tools}>
      <Problem text={error} />
      {error && (
        <Form
          inline
          verb="Open"
          run={(values) => location.assign(pageOf(kind.prefix + values('Open by name')))}
        >
          <Field name="Open by name" />
        </Form>
      )}
      <Loading when={!names && !error} />
      <Table
        label={kind.label}
        columns={columns}
        rows={names && shown.map(rowOf)}
        empty={`No ${kind.noun}s were found.`}
      />
      <Pager {...pager} />
    </Card>
  );
}

function Mqtt() {
  const tools = (
    <>
      <Tabs label="Kinds" links={tabs} current="MQTT" />
      <Button onClick={reload}>Refresh</Button>
    </>
  );
  return (
    <>
      <MqttDevices tools={tools} />
      <RetainedTopics />
    </>
  );
}
