/** The one page of a stream, bucket or object store. Its summary and its consumers are shown without a login. */
import type { Status, TrailPoint } from '../../monitor/dashboard/documents.ts';
import type { StreamRow } from '../../monitor/survey/rows.ts';
import { checkedName, type StreamInfo, streamInfo } from '../client/jetstream-api.ts';
import { Loading } from '../client/loading.tsx';
import { session } from '../client/session.ts';
import { StreamActions } from '../client/stream-actions.tsx';
import { StreamConsumers } from '../client/stream-consumers.tsx';
import { briefFactsOf, StreamConfiguration, StreamContent } from '../client/stream-data.tsx';
import { keyBucket, kindOf, objectStore, plainStream } from '../client/stream-kinds.ts';
import { useFollowed } from '../client/use-answer.ts';
import { useIsMember, WithAccount } from '../client/with-account.tsx';
import { bytes, compact, count, duration, time } from '../format.ts';
import { reload } from '../parts/dialog.tsx';
import { FindingsOf } from '../parts/findings.tsx';
import { Button, Card, Facts, Note, Problem, Tabs } from '../parts/layout.tsx';
import { Plot, type PlotSpec } from '../parts/plot.tsx';
import { Copies } from '../parts/replicas.tsx';
import { linkToStream, type StreamTab, type ViewProps } from '../state/route.ts';
import { useShared } from '../state/shared.ts';
import { useDocument } from '../state/use-document.ts';
import { findings } from '../state/use-findings.ts';
import { useTrail } from '../state/use-trail.ts';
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

type Named = { account: string; stream: string };

const contentLabels = new Map([
  [keyBucket, 'Keys'],
  [objectStore, 'Objects'],
]);

const labelsOf = (stream: string): Record<StreamTab, string> => ({
  summary: 'Summary',
  messages: contentLabels.get(kindOf(stream)) ?? 'Messages',
  consumers: 'Consumers',
  configuration: 'Configuration',
});

function titleOf(stream: string): string {
  const { noun, prefix } = kindOf(stream);
  return `${noun[0]!.toUpperCase()}${noun.slice(1)} ${stream.slice(prefix.length)}`;
}

export function StreamPage({ status, args }: ViewProps) {
  const own = useShared(session).account ?? '';
  const [account, stream] = [args.get('account') || own, args.get('stream') ?? ''];
  const tabs = Object.keys(labelsOf(stream)) as StreamTab[];
  const tab = tabs.find((one) => one === args.get('tab')) ?? 'summary';
  const isMember = useIsMember(status, account);
  // Only a login tells which account is meant.
  if (account === '' && !isMember)
    return (
      <WithAccount status={status} account="">
        {null}
      </WithAccount>
    );
  // What one user has loaded must not be shown to the next.
  return (
    <Page
      key={`${account} ${isMember}`}
      {...{ status, tab, args, isMember }}
      named={{ account, stream }}
    />
  );
}

interface Props {
  status: Status;
  named: Named;
  tab: StreamTab;
  args: URLSearchParams;
  isMember: boolean;
}

function Page({ status, named, tab, args, isMember }: Props) {
  const { account, stream } = named;
  const surveyed = useDocument('streams', named);
  const row = surveyed.value?.rows[0];
  const { value: info, error } = useFollowed('', async () =>
    isMember ? streamInfo(checkedName(stream)) : undefined,
  );
  const isSummary = tab === 'summary';
  const facts = isSummary && row ? factsOf(row, status) : info && briefFactsOf(info);
  const tools = (
    <div class="actions">
      {row && troubleOf(row)}
      {isMember && <Button onClick={reload}>Refresh</Button>}
      {info && <StreamActions info={info} />}
    </div>
  );
  return (
    <>
      <FindingsOf args={named} />
      <Card title={titleOf(stream)} tools={tools}>
        <StreamTabs named={named} tab={tab} />
        <Problem text={isSummary ? surveyed.error : error} />
        <Loading when={isMember && !facts && !error} />
        {facts && <Facts of={facts} />}
        {isSummary && surveyed.value && !row && (
          <Note>This stream was not found on the servers that this page shows.</Note>
        )}
      </Card>
      {isSummary && row?.presence === 'reported' && <Plots named={named} row={row} />}
      {tab === 'consumers' && <Consumers status={status} named={named} row={row} info={info} />}
      {(tab === 'messages' || tab === 'configuration') && (
        <WithAccount status={status} account={account}>
          {info && tab === 'messages' && <StreamContent info={info} args={args} />}
          {info && tab === 'configuration' && <StreamConfiguration info={info} />}
        </WithAccount>
      )}
    </>
  );
}

function StreamTabs({ named: { account, stream }, tab }: Pick<Props, 'named' | 'tab'>) {
  const labels = labelsOf(stream);
  const links = Object.entries(labels).map(([one, label]) => [
    label,
    linkToStream(account, stream, one as StreamTab),
  ]);
  return (
    <Tabs label="Parts of the stream" links={Object.fromEntries(links)} current={labels[tab]} />
  );
}

function Plots({ named, row }: { named: Named; row: StreamRow }) {
  const trail = useTrail(named, row);
  return (
    <div class="plots">
      {plots.map((spec) => (
        <Plot key={spec.title} spec={spec} samples={trail} />
      ))}
    </div>
  );
}

function Consumers({
  status,
  named,
  row,
  info,
}: Pick<Props, 'status' | 'named'> & { row: StreamRow | undefined; info: StreamInfo | undefined }) {
  // Only the whole cluster, or a copy of each consumer on this server, makes the first list complete.
  const isPartial = useShared(findings)?.isPartial === true;
  const lacksSome = isPartial && (row?.consumers ?? 0) < (info?.state.consumer_count ?? 0);
  return (
    <>
      <ConsumerList status={status} args={named} />
      {info && kindOf(named.stream) === plainStream && (
        <StreamConsumers stream={named.stream} hasProgress={lacksSome} />
      )}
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
    'On disk': row.offload !== undefined && bytes(row.offload.localBytes),
    Offloaded:
      row.offload !== undefined &&
      `${bytes(row.offload.offloadedBytes)} · ${bytes(row.offload.waitingBytes)} not uploaded yet`,
    Sequences: row.msgs > 0 && `${count(row.firstSequence)} to ${count(row.lastSequence)}`,
    'Last message': row.lastMs > 0 && time(row.lastMs),
    'Message limit': limitOf(row.maxMsgs),
    'Size limit': limitOf(row.maxBytes, bytes),
    'Age limit': limitOf(row.maxAgeMs, duration),
    Replicas: status.cluster && <Copies row={row} />,
  };
}
