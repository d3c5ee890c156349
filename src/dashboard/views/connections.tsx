import type { ConnectionRow, SubscriptionRow } from '../../monitor/dashboard/documents.ts';
import { bytes, compact, count, millis, time } from '../format.ts';
import { Badge, Card, Facts, Link, Note, Problem, Tabs, Text } from '../parts/layout.tsx';
import { ServerList } from '../parts/server-list.tsx';
import { type Column, minorColumn, nameColumn, numberColumn, textColumn } from '../parts/table.tsx';
import { linkTo, type ViewProps } from '../state/route.ts';
import { useDocument } from '../state/use-document.ts';

type Info = ConnectionRow['info'];

const addressOf = ({ ip, port }: Info): string =>
  ip && `${ip.includes(':') ? `[${ip}]` : ip}:${port}`;
const typeOf = ({ type, kind }: Info): string => type ?? kind.toLowerCase();

const whoColumns: Column<ConnectionRow>[] = [
  textColumn('ID', ({ info }) => info.cid, 'cid'),
  nameColumn(
    'Name',
    ({ info }) => (
      <>
        <Link
          to={linkTo('connections', { cid: info.cid })}
          text={info.name?.trim() || info.mqtt_client || '(no name)'}
        />{' '}
        {info.type !== 'nats' && <Badge>{typeOf(info)}</Badge>}
      </>
    ),
    'name',
  ),
  minorColumn('Account / user', ({ account, user }) => (user ? `${account} / ${user}` : account)),
  { title: 'Address', cell: ({ info }) => addressOf(info), minor: true },
];

const totalColumns: Column<ConnectionRow>[] = [
  numberColumn(
    'Pending',
    ({ info }) =>
      info.pending_bytes > 0 ? <Badge tone="warn">{bytes(info.pending_bytes)}</Badge> : 0,
    'pending',
  ),
  numberColumn('Subs', ({ info }) => count(info.subscriptions), 'subs'),
  numberColumn('Msgs in', ({ info }) => compact(info.in_msgs), 'msgs_from'),
  numberColumn('Msgs out', ({ info }) => compact(info.out_msgs), 'msgs_to'),
  numberColumn('Uptime', ({ info }) => info.uptime, 'uptime'),
];

const openColumns: Column<ConnectionRow>[] = [
  ...whoColumns,
  numberColumn('In/s', (row) => compact(row.inRate), 'inRate'),
  numberColumn('Out/s', (row) => compact(row.outRate), 'outRate'),
  ...totalColumns,
  numberColumn('Idle', ({ info }) => info.idle, 'idle'),
  numberColumn('RTT', (row) => millis(row.rttMs), 'rtt'),
];

const closedColumns: Column<ConnectionRow>[] = [
  ...whoColumns,
  textColumn(
    'Reason',
    ({ info }) => (
      <Badge tone={info.reason === 'Client Closed' ? 'plain' : 'warn'}>
        <Text of={info.reason} />
      </Badge>
    ),
    'reason',
  ),
  numberColumn('Closed', ({ info }) => time(info.stop), 'stop'),
  ...totalColumns,
];

export const subscriptionColumns: Column<SubscriptionRow>[] = [
  textColumn(
    'Subject',
    ({ subject }) => <Link to={linkTo('subjects', { subject })} text={subject} />,
    'subject',
  ),
  textColumn('Queue group', (row) => row.queue),
  numberColumn('Msgs/s', (row) => compact(row.rate), 'rate'),
  numberColumn('Delivered', (row) => count(row.msgs), 'msgs'),
];

const tabs = { Open: linkTo('connections'), Closed: linkTo('connections', { state: 'closed' }) };

export function Connections({ args }: ViewProps) {
  const cid = args.get('cid');
  if (cid) return <Connection cid={cid} />;
  const closed = args.get('state') === 'closed';
  return (
    <ServerList
      name="connections"
      label="Connections"
      args={{ state: closed ? 'closed' : 'open' }}
      columns={closed ? closedColumns : openColumns}
      keyOf={({ info }) => info.cid}
      sort={closed ? '-stop' : 'cid'}
      empty={closed ? 'There are no closed connections.' : 'No clients are connected.'}
      tools={<Tabs label="State" links={tabs} current={closed ? 'Closed' : 'Open'} />}
    />
  );
}

function Connection({ cid }: { cid: string }) {
  const { value, error } = useDocument('connections', { cid });
  const row = value?.rows[0];
  return (
    <>
      <Card title={`Connection ${cid}`}>
        <Problem text={error} />
        {row ? (
          <Facts of={factsOf(row)} />
        ) : (
          value && <Note>The server no longer has a record of this connection.</Note>
        )}
      </Card>
      <ServerList
        name="subscriptions"
        label="Subscriptions"
        args={{ cid }}
        columns={subscriptionColumns}
        sort="subject"
        empty="This connection has no subscriptions."
      />
    </>
  );
}

function factsOf({ info, account, user, rttMs, inRate, outRate }: ConnectionRow) {
  return {
    Name: info.name,
    'MQTT client': info.mqtt_client,
    Closed: info.stop && `${time(info.stop)}: ${info.reason}`,
    Account: account,
    User: user,
    Address: addressOf(info),
    Protocol: `${typeOf(info)}, ${info.tls_version ? `TLS ${info.tls_version}` : 'no TLS'}`,
    Library: info.lang && `${info.lang} ${info.version ?? ''}`,
    Pending: bytes(info.pending_bytes),
    'Messages in': `${count(info.in_msgs)} · ${bytes(info.in_bytes)} · ${compact(inRate)}/s`,
    'Messages out': `${count(info.out_msgs)} · ${bytes(info.out_bytes)} · ${compact(outRate)}/s`,
    Uptime: info.uptime,
    Idle: info.idle,
    RTT: millis(rttMs),
  };
}
