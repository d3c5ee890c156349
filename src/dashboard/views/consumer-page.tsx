import type { Status, TrailPoint } from '../../monitor/dashboard/documents.ts';
import type { ConsumerRow } from '../../monitor/survey/rows.ts';
import { ConsumerActions } from '../client/consumer-actions.tsx';
import { useDeviceId } from '../client/consumer-device.tsx';
import { checkedName, consumerInfo } from '../client/jetstream-api.ts';
import { kindOf, plainStream } from '../client/stream-kinds.ts';
import { useFollowed } from '../client/use-answer.ts';
import { useIsMember } from '../client/with-account.tsx';
import { compact, count, duration, millis, time } from '../format.ts';
import { FindingsOf } from '../parts/findings.tsx';
import { Card, Facts, Link, Note, Problem } from '../parts/layout.tsx';
import { Plot, type PlotSpec } from '../parts/plot.tsx';
import { Copies } from '../parts/replicas.tsx';
import { linkTo, linkToStream } from '../state/route.ts';
import { useDocument } from '../state/use-document.ts';
import { useTrail } from '../state/use-trail.ts';
import { limitOf } from './asset-columns.tsx';
import { behindOf, stateOf } from './consumer-list.tsx';
import { Receivers } from './receivers.tsx';

const plots: PlotSpec<keyof TrailPoint>[] = [
  { title: 'Delivered/s', lines: [['rate', '']], format: compact, topMin: 10, isLarge: true },
  {
    title: 'Waiting messages',
    lines: [
      ['lag', 'lag'],
      ['unacked', 'unacked'],
    ],
    format: count,
    topMin: 10,
    isLarge: true,
  },
];

interface Props {
  status: Status;
  args: { account: string; stream: string; consumer: string };
}

export function ConsumerPage({ status, args }: Props) {
  const { value, error } = useDocument('consumers', args);
  const row = value?.rows[0];
  const trail = useTrail(args, row);
  const { account, stream } = args;
  const device = useDeviceId({ account, stream, name: args.consumer }) ?? row?.device;
  const mayChange = useIsMember(status, account) && kindOf(stream) === plainStream;
  const tools = (
    <>
      {row && stateOf(row)}
      <a href={linkToStream(account, stream, 'messages')}>Browse and edit</a>
      {mayChange && <Actions {...args} />}
    </>
  );
  return (
    <>
      <FindingsOf args={args} />
      <Card title={`Consumer ${args.consumer}`} tools={tools}>
        <Problem text={error} />
        {row && <Facts of={settingsOf(row, status, device)} />}
        {value && !row && (
          <Note>This consumer was not found on the servers that this page shows.</Note>
        )}
      </Card>
      {row?.presence === 'reported' && (
        <>
          <Card title="Progress">
            <Facts of={progressOf(row)} />
          </Card>
          <div class="plots">
            {plots.map((spec) => (
              <Plot key={spec.title} spec={spec} samples={trail} />
            ))}
          </div>
          <Receivers status={status} row={row} />
        </>
      )}
    </>
  );
}

/** Nothing for a user who may not look at the consumer. */
function Actions({ stream, consumer }: Props['args']) {
  const { value: info } = useFollowed('', async () =>
    consumerInfo(checkedName(stream), checkedName(consumer)),
  );
  return info ? (
    <div class="actions">
      <ConsumerActions {...info} />
    </div>
  ) : null;
}

function settingsOf(row: ConsumerRow, status: Status, device: string | undefined) {
  const { account, stream, ackWaitMs } = row;
  return {
    'MQTT device': device,
    Stream: <Link to={linkTo('streams', { account, stream })} text={stream} />,
    Account: account,
    Kind: `${row.isDurable ? 'durable' : 'ephemeral'}, ${row.isPush ? 'push' : 'pull'}`,
    Filter: row.filters.join(', '),
    'Ack wait': ackWaitMs > 0 && (ackWaitMs < 1000 ? millis : duration)(ackWaitMs),
    'Max unacknowledged': limitOf(row.maxAckPending),
    'Max deliveries': limitOf(row.maxDeliver),
    'Paused until': row.pausedUntilMs > 0 && time(row.pausedUntilMs),
    Replicas: status.cluster && <Copies row={row} />,
  };
}

function progressOf(row: ConsumerRow) {
  const { blocking, deadLetters, leads, isPush } = row;
  const ago = (ms: number) => ms > 0 && `${duration(row.reportedMs - ms)} ago`;
  return {
    Lag: count(row.lag),
    'Behind since': row.behindSinceMs !== undefined && behindOf(row),
    Unacked: count(row.unacked),
    'Oldest unacked': oldestOf(row),
    Redelivered: count(row.redelivered),
    'Given up': (row.givenUpTotal ?? 0) > 0 && count(row.givenUpTotal),
    'Ack floor': count(row.ackFloor),
    'Delivered up to': count(row.deliveredSequence),
    'Waiting pulls': leads && !isPush && count(row.waiting),
    'Last delivery': ago(row.lastDeliveredMs),
    'Last ack': ago(row.lastAckedMs),
    'Longest queue for one key':
      blocking && `${count(blocking.held)} behind message ${count(blocking.sequence)}`,
    'Waiting dead letters': deadLetters && count(deadLetters.waiting),
  };
}

function oldestOf({ oldest, unacked, ackFloor, account, stream }: ConsumerRow) {
  if (oldest === undefined) return unacked > 0 && `the first message after ${count(ackFloor)}`;
  const { sequence, deliveries } = oldest;
  return (
    <>
      <a class="inline" href={linkToStream(account, stream, 'messages', { seq: sequence })}>
        message {count(sequence)}
      </a>
      , delivered {deliveries === 1 ? 'once' : `${count(deliveries)} times`}
    </>
  );
}
