import type { Consumers, Status } from '../../monitor/dashboard/documents.ts';
import type { ConsumerRow } from '../../monitor/survey/rows.ts';
import { isOfMqtt, useDeviceId } from '../client/consumer-device.tsx';
import { retainedStream } from '../client/mqtt-records.ts';
import { compact, count, duration, time } from '../format.ts';
import { Badge, Card, Link } from '../parts/layout.tsx';
import { ServerList } from '../parts/server-list.tsx';
import { type Column, minorColumn, nameColumn, Table, textColumn } from '../parts/table.tsx';
import { type Arguments, linkTo, useRemembered } from '../state/route.ts';
import { useDocument } from '../state/use-document.ts';
import { noneOf, replicaColumns, reportedColumn, troubleOf } from './asset-columns.tsx';

const furthestMax = 5;
const lateMs = 60_000;

const pageOf = ({ account, stream, name }: ConsumerRow): string =>
  linkTo('consumers', { account, stream, consumer: name });

function nameOf(row: ConsumerRow) {
  if (isOfMqtt(row.stream)) return <DeviceLink row={row} />;
  const isReader = row.stream === retainedStream && row.name.startsWith(`${retainedStream}_`);
  return (
    <Link to={pageOf(row)} text={isReader ? 'a server that reads retained messages' : row.name} />
  );
}

function DeviceLink({ row }: { row: ConsumerRow }) {
  const id = useDeviceId(row) ?? row.device;
  return (
    <>
      <Link to={pageOf(row)} text={id ?? row.name} /> {id !== undefined && <Badge>device</Badge>}
    </>
  );
}

function columnsOf(status: Status): Column<ConsumerRow>[] {
  return [
    nameColumn('Consumer', nameOf, 'name'),
    nameColumn(
      'Stream',
      ({ account, stream }) => <Link to={linkTo('streams', { account, stream })} text={stream} />,
      'stream',
    ),
    minorColumn('Account', (row) => row.account),
    textColumn('State', stateOf),
    reportedColumn('Lag', (row) => count(row.lag), 'lag'),
    reportedColumn('Behind since', behindOf, 'behind'),
    reportedColumn('Unacked', (row) => count(row.unacked), 'unacked'),
    reportedColumn('Redelivered', (row) => count(row.redelivered), 'redelivered'),
    reportedColumn('Msgs/s', (row) => compact(row.rate), 'rate'),
    ...replicaColumns(status),
  ];
}

export function stateOf(row: ConsumerRow) {
  const trouble = troubleOf(row);
  if (trouble !== undefined) return trouble;
  if (row.pausedUntilMs > 0) return <Badge tone="warn">paused</Badge>;
  if (!row.leads) return <Badge>follower</Badge>;
  return row.waiting || row.rate ? <Badge tone="good">active</Badge> : <Badge>idle</Badge>;
}

export function behindOf({ behindSinceMs, reportedMs }: ConsumerRow) {
  if (behindSinceMs === undefined) return '–';
  const ageMs = reportedMs - behindSinceMs;
  return (
    <>
      {time(behindSinceMs)}{' '}
      <Badge tone={ageMs > lateMs ? 'warn' : 'plain'}>{duration(ageMs)}</Badge>
    </>
  );
}

function hiddenOf({ hidden }: Consumers): string | undefined {
  if (hidden === 0) return undefined;
  return `${count(hidden)} ${hidden === 1 ? 'MQTT consumer is' : 'MQTT consumers are'} hidden.`;
}

/** The list of one stream, or of what is down with a server, is always complete. */
export function ConsumerList({ status, args }: { status: Status; args: Arguments }) {
  const [showsMqtt, showMqtt] = useRemembered('mqtt', false);
  const mayHide = !args.stream && !args.down;
  const choice = (
    <label>
      <input type="checkbox" checked={showsMqtt} onChange={() => showMqtt(!showsMqtt)} /> MQTT
      consumers
    </label>
  );
  return (
    <ServerList
      name="consumers"
      label={args.down ? `Consumers unavailable because ${args.down} is offline` : 'Consumers'}
      args={{ ...args, hide_mqtt: mayHide && !showsMqtt }}
      tools={mayHide && choice}
      hiddenOf={hiddenOf}
      columns={columnsOf(status)}
      keyOf={pageOf}
      sort="-lag"
      empty={noneOf('consumers', status)}
    />
  );
}

export function FurthestBehind({ status }: { status: Status }) {
  const page = useDocument('consumers', { sort: '-lag', hide_mqtt: true }).value;
  return (
    <Card title="Consumers with the largest lag">
      <Table
        label="Largest lag"
        columns={columnsOf(status)}
        rows={page?.rows.slice(0, furthestMax)}
        keyOf={pageOf}
        empty={(page && hiddenOf(page)) ?? 'There are no consumers.'}
      />
    </Card>
  );
}
