import type { Status } from '../../monitor/dashboard/documents.ts';
import type { StreamRow } from '../../monitor/survey/rows.ts';
import { bytes, compact, count, duration, time } from '../format.ts';
import { FindingsOf } from '../parts/findings.tsx';
import { Card, Facts, Note, Problem } from '../parts/layout.tsx';
import { Plot, type PlotSpec } from '../parts/plot.tsx';
import { Copies } from '../parts/replicas.tsx';
import { linkTo } from '../state/route.ts';
import { useDocument } from '../state/use-document.ts';
import { type TrailPoint, useTrail } from '../state/use-trail.ts';
import { limitOf, troubleOf } from './asset-columns.tsx';
import { ConsumerList } from './consumer-list.tsx';

const plots: PlotSpec<keyof TrailPoint>[] = [
  { title: 'Stored/s', lines: [['rate', '']], format: compact, topMin: 10, isLarge: true },
  {
    title: 'Largest lag of a consumer',
    lines: [['lag', '']],
    format: count,
    topMin: 10,
    isLarge: true,
  },
];

export const sizeOf = (row: StreamRow): string =>
  bytes(row.bytes) + (row.maxBytes > 0 ? ` of ${bytes(row.maxBytes)}` : '');

interface Props {
  status: Status;
  args: { account: string; stream: string };
}

export function StreamPage({ status, args }: Props) {
  const { value, error } = useDocument('streams', args);
  const row = value?.rows[0];
  const trail = useTrail(row);
  const tools = (
    <>
      {row && troubleOf(row)}
      <a href={linkTo('data', args)}>Browse and edit</a>
    </>
  );
  return (
    <>
      <FindingsOf args={args} />
      <Card title={`Stream ${args.stream}`} tools={tools}>
        <Problem text={error} />
        {row && <Facts of={factsOf(row, status)} />}
        {value && !row && (
          <Note>This stream was not found on the servers that this page shows.</Note>
        )}
      </Card>
      {row?.presence === 'reported' && (
        <div class="plots">
          {plots.map((spec) => (
            <Plot key={spec.title} spec={spec} samples={trail} />
          ))}
        </div>
      )}
      <ConsumerList status={status} args={args} />
    </>
  );
}

function factsOf(row: StreamRow, status: Status) {
  const isReported = row.presence === 'reported';
  return {
    Account: row.account,
    Subjects: row.subjects.join(', '),
    'Copies from': row.upstreams
      .map(({ name, lag, error }) => `${name} (${error || `lag ${count(lag)}`})`)
      .join(', '),
    Storage: row.storage,
    Retention: row.retention,
    Messages: isReported && `${count(row.msgs)} · ${compact(row.rate)}/s`,
    Size: isReported && sizeOf(row),
    Sequences: row.msgs > 0 && `${count(row.firstSequence)} to ${count(row.lastSequence)}`,
    'Last message': row.lastMs > 0 && time(row.lastMs),
    'Message limit': limitOf(row.maxMsgs),
    'Size limit': limitOf(row.maxBytes, bytes),
    'Age limit': limitOf(row.maxAgeMs, duration),
    Replicas: status.cluster && <Copies row={row} />,
  };
}
