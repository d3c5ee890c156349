/** The streams, buckets and object stores of the user's account. */
import { bytes, count } from '../format.ts';
import { reload } from '../parts/dialog.tsx';
import { Field, Form } from '../parts/form.tsx';
import { Badge, Button, Card, Link, Note, Problem, Tabs, Text } from '../parts/layout.tsx';
import { type Column, numberColumn, Pager, Search, Table, textColumn } from '../parts/table.tsx';
import { linkTo, type ViewProps } from '../state/route.ts';
import type { Config } from './config-fields.ts';
import { NewConfig } from './config-form.tsx';
import { api, type StreamInfo, streamNames } from './jetstream-api.ts';
import { Loading } from './loading.tsx';
import { WithLogin } from './login.tsx';
import { MqttDevices, RetainedTopics } from './mqtt-devices.tsx';
import { session } from './session.ts';
import { StreamData } from './stream-data.tsx';
import { kindOf, plainStream, type StreamKind, streamKinds } from './stream-kinds.ts';
import { useAnswer, useEach, useNames } from './use-answer.ts';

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
  const isForbidden = /permissions/i.test(error);
  return (
    <>
      <Badge tone={isForbidden ? 'plain' : 'bad'}>
        {isForbidden ? 'not allowed' : 'unavailable'}
      </Badge>{' '}
      <Text of={error} />
    </>
  );
}

const columns: Column<Row>[] = [
  textColumn('Name', ({ stream }) => (
    <Link to={linkTo('data', { stream })} text={stream.slice(kindOf(stream).prefix.length)} />
  )),
  textColumn('Subjects', ({ config, error }) =>
    config ? config.subjects?.join(', ') : <Unanswered error={error} />,
  ),
  textColumn('Storage', ({ config }) => config?.storage),
  textColumn('Leader', ({ cluster }) => cluster?.leader),
  numberColumn('Replicas', ({ config }) => count(config?.num_replicas)),
  numberColumn('Messages', ({ state }) => count(state?.messages)),
  numberColumn('Size', ({ state }) => state && bytes(state.bytes)),
];

export function Data({ status, args }: ViewProps) {
  return (
    <WithLogin status={status}>
      <Chosen status={status} args={args} />
    </WithLogin>
  );
}

function Chosen({ status, args }: ViewProps) {
  const [stream, meant, own] = [args.get('stream'), args.get('account'), session.value.account];
  // The user's account may have another stream of that name.
  if (meant && meant !== own)
    return (
      <Problem
        text={`This link is for the account ${meant}, but you are logged in to ${own}. Log out, and log in as a user of ${meant}.`}
      />
    );
  if (own !== undefined && own === status.systemAccount)
    return (
      <Note>
        The system account has no streams of its own, and cannot read the streams of other accounts.
        It shows the whole cluster under Findings, Streams, Consumers and Servers. To read messages,
        log out and then log in as a user of the account that has the stream.
      </Note>
    );
  const start = /^[1-9]\d{0,14}$/.exec(args.get('seq') ?? '')?.[0];
  if (stream) return <StreamData stream={stream} start={start ? Number(start) : undefined} />;
  if (args.get('kind') === 'mqtt') return <Mqtt />;
  return (
    <StreamList kind={streamKinds.find(({ noun }) => noun === args.get('kind')) ?? plainStream} />
  );
}

function StreamList({ kind }: { kind: StreamKind }) {
  const { value: names, error } = useAnswer('', streamNames);
  const { shown, search, pager } = useNames(names?.filter((name) => kindOf(name) === kind) ?? []);
  const infos = useEach(shown, (name) => api<StreamInfo>(`STREAM.INFO.${name}`));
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
          run={(values) =>
            location.assign(linkTo('data', { stream: kind.prefix + values('Open by name') }))
          }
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

function NewStream({ kind }: { kind: StreamKind }) {
  function create(own: string, config: Config) {
    const name = kind.prefix + own;
    return api(`STREAM.CREATE.${name}`, { name, ...config, ...kind.configOf(own) });
  }
  const label = `New ${kind.noun}`;
  return <NewConfig label={label} title={label} fields={kind.fields} create={create} />;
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
