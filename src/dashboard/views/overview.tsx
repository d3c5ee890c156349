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
    title: 'Client messages/s',
    lines: [
      ['inClientMsgs', 'in'],
      ['outClientMsgs', 'out'],
    ],
    format: compact,
    topMin: 10,
    isLarge: true,
    isSmoothed: true,
  },
  {
    title: 'Client bytes/s',
    lines: [
      ['inClientBytes', 'in'],
      ['outClientBytes', 'out'],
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

/** They include what servers send each other, which an idle cluster does too. */
const totalPlots: PlotSpec<SeriesName>[] = [
  {
    title: 'All messages/s',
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
    title: 'All bytes/s',
    lines: [
      ['inBytes', 'in'],
      ['outBytes', 'out'],
    ],
    ...ofBytes,
    isLarge: true,
    isSmoothed: true,
  },
];

export function Overview({ status }: ViewProps) {
  const { connections, subscriptions, clientSubscriptions, jetstream, samples } = status;
  const {
    streams = jetstream?.streams ?? 0,
    consumers = jetstream?.consumers ?? 0,
    isPartial,
  } = useShared(findings) ?? {};
  const counted = (view: string, value: number) => <a href={linkTo(view)}>{count(value)}</a>;
  const tiles = {
    Connections: counted('connections', connections),
    Subscriptions: (
      <>
        {counted('subjects', clientSubscriptions)}
        <small>and {count(Math.max(0, subscriptions - clientSubscriptions))} of servers</small>
      </>
    ),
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
          figures are for this server only.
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
      <Note>The following plots include the messages that servers send each other.</Note>
      <div class="plots">
        {totalPlots.map((spec) => (
          <Plot key={spec.title} spec={spec} samples={samples} />
        ))}
      </div>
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
