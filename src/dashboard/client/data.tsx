/** The streams, buckets and object stores of the user's account. */
import { bytes, count } from '../format.ts';
import { Action, reload } from '../parts/dialog.tsx';
import { Choice, Field, Form, type Values } from '../parts/form.tsx';
import { Button, Card, Link, Problem, Tabs } from '../parts/layout.tsx';
import { type Column, numberColumn, Pager, Search, Table, textColumn } from '../parts/table.tsx';
import { linkTo, type ViewProps } from '../state/route.ts';
import { api, checkedName, type StreamInfo, streamNames } from './jetstream-api.ts';
import { WithLogin } from './login.tsx';
import { session } from './session.ts';
import { StreamData } from './stream-data.tsx';
import { keyBucket, kindOf, plainStream, type StreamKind, streamKinds } from './stream-kinds.ts';
import { useAnswer, useNames } from './use-answer.ts';

const tabs = Object.fromEntries(
  streamKinds.map(({ label, noun }) => [label, linkTo('data', { kind: noun })]),
);

/** A user may be allowed to list a stream, and not to look at it. */
type Row = { stream: string } & Partial<StreamInfo>;

const columns: Column<Row>[] = [
  textColumn('Name', ({ stream }) => (
    <Link to={linkTo('data', { stream })} text={stream.slice(kindOf(stream).prefix.length)} />
  )),
  textColumn('Subjects', ({ config }) => config?.subjects?.join(', ')),
  textColumn('Storage', ({ config }) => config?.storage),
  textColumn('Leader', ({ cluster }) => cluster?.leader),
  numberColumn('Replicas', ({ config }) => count(config?.num_replicas)),
  numberColumn('Messages', ({ state }) => count(state?.messages)),
  numberColumn('Size', ({ state }) => state && bytes(state.bytes)),
];

export function Data({ status, args }: ViewProps) {
  return (
    <WithLogin status={status}>
      <Chosen args={args} />
    </WithLogin>
  );
}

function Chosen({ args }: Pick<ViewProps, 'args'>) {
  const [stream, meant, own] = [args.get('stream'), args.get('account'), session.value.account];
  // The user's account may have another stream of that name.
  if (meant && meant !== own)
    return (
      <Problem
        text={`This stream is in the account ${meant}, and you are in ${own}. Log out, and in as a user of ${meant}.`}
      />
    );
  if (stream) return <StreamData stream={stream} />;
  return (
    <StreamList kind={streamKinds.find(({ noun }) => noun === args.get('kind')) ?? plainStream} />
  );
}

function StreamList({ kind }: { kind: StreamKind }) {
  const { value: names, error } = useAnswer('', streamNames);
  const { shown, search, pager } = useNames(names?.filter((name) => kindOf(name) === kind) ?? []);
  const { value: infos } = useAnswer(shown.join(' '), () => infosOf(shown));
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
      <Table
        label={kind.label}
        columns={columns}
        rows={names && shown.map((stream) => ({ ...infos?.get(stream), stream }))}
        empty="There are none."
      />
      <Pager {...pager} />
    </Card>
  );
}

async function infosOf(names: string[]): Promise<Map<string, StreamInfo | undefined>> {
  const infos = await Promise.all(
    names.map((name) => api<StreamInfo>(`STREAM.INFO.${name}`).catch(() => undefined)),
  );
  return new Map(names.map((name, i) => [name, infos[i]]));
}

function NewStream({ kind }: { kind: StreamKind }) {
  function create(values: Values) {
    const own = checkedName(values('Name').trim());
    const config = {
      name: kind.prefix + own,
      storage: values('Storage'),
      num_replicas: Number(values('Replicas')),
    };
    return api(`STREAM.CREATE.${config.name}`, { ...config, ...kind.configOf(own, values) });
  }
  return (
    <Action label={`New ${kind.noun}`} title={`New ${kind.noun}`} verb="Create" run={create}>
      <Field name="Name" />
      {kind === plainStream && (
        <>
          <Field name="Subjects" placeholder="orders.>, returns.*" />
          <Choice name="Retention" options={['limits', 'interest', 'workqueue']} />
        </>
      )}
      {kind === keyBucket && <Choice name="History" options={['1', '5', '10', '64']} />}
      <Choice name="Storage" options={['file', 'memory']} />
      <Choice name="Replicas" options={['1', '3', '5']} />
    </Action>
  );
}
