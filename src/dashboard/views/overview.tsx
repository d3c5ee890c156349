import type { SeriesName, ThreadRow, Usage } from '../../monitor/dashboard/documents.ts';
import { bytes, compact, count, millis } from '../format.ts';
import { Facts, Note, Share } from '../parts/layout.tsx';
import { Plot, type PlotSpec } from '../parts/plot.tsx';
import { linkTo, type ViewProps } from '../state/route.ts';
import { useShared } from '../state/shared.ts';
import { findings } from '../state/use-findings.ts';
import { FurthestBehind } from './consumer-list.tsx';
import { DataLinks } from './data-links.tsx';

const ofBytes = { format: bytes, topMin: 1024, isBytes: true };

const plots: PlotSpec<SeriesName>[] = [
  {
    title: 'Messages/s',
    lines: [
      ['inMsgs', 'in'],
      ['outMsgs', 'out'],
    ],
    format: compact,
    topMin: 10,
    isLarge: true,
    isSmoothed: true,
  },
  {
    title: 'Bytes/s',
    lines: [
      ['inBytes', 'in'],
      ['outBytes', 'out'],
    ],
    ...ofBytes,
    isLarge: true,
    isSmoothed: true,
  },
  { title: 'Connections', lines: [['connections', '']], format: count, topMin: 4 },
  { title: 'New slow consumers', lines: [['slowConsumers', '']], format: count, topMin: 2 },
  {
    title: 'Disk syncs/s',
    lines: [['diskSyncs', '']],
    format: compact,
    topMin: 10,
    isSmoothed: true,
  },
  { title: 'Memory', lines: [['memoryBytes', '']], ...ofBytes },
  {
    title: 'CPU',
    lines: [['cpuPercent', '']],
    format: (value) => `${count(value)} %`,
    topMin: 100,
    isSmoothed: true,
  },
  { title: 'Event-loop delay', lines: [['loopDelayMs', '']], format: millis, topMin: 20 },
];

export function Overview({ status }: ViewProps) {
  const { connections, subscriptions, jetstream, samples } = status;
  const {
    streams = jetstream?.streams ?? 0,
    consumers = jetstream?.consumers ?? 0,
    isPartial,
  } = useShared(findings) ?? {};
  const counted = (view: string, value: number) => <a href={linkTo(view)}>{count(value)}</a>;
  const tiles = {
    Connections: counted('connections', connections),
    Subscriptions: counted('subjects', subscriptions),
    Streams: (jetstream || streams > 0) && counted('streams', streams),
    Consumers: (jetstream || streams > 0) && counted('consumers', consumers),
    'Stored in files': jetstream && <Used {...jetstream.store} />,
    'Stored in memory': jetstream && <Used {...jetstream.memory} />,
  };
  return (
    <>
      <Facts of={tiles} large />
      {status.cluster && (
        <Note>
          {isPartial === false
            ? 'The stream and consumer counts cover the whole cluster. All other'
            : 'All'}{' '}
          figures are for this server only. The rates include the messages that servers send each
          other.
        </Note>
      )}
      <DataLinks status={status} streams={streams} />
      <div class="plots">
        {plots.map((spec) => (
          <Plot key={spec.title} spec={spec} samples={samples} />
        ))}
      </div>
      {status.threads.length > 1 && <Threads threads={status.threads} />}
      {consumers > 0 && <FurthestBehind status={status} />}
    </>
  );
}

function Threads({ threads }: { threads: ThreadRow[] }) {
  const tiles = threads.map(({ name, busyPercent, connections }) => [
    `Thread ${name}`,
    <>
      {busyPercent} % busy
      {connections !== undefined && <small>{count(connections)} connections</small>}
    </>,
  ]);
  return <Facts of={Object.fromEntries(tiles)} large />;
}

function Used({ used, max }: Usage) {
  return (
    <>
      {bytes(used)}
      <small>
        <Share part={used} of={max} /> of {bytes(max)}
      </small>
    </>
  );
}
