import type { Finding } from '../../monitor/findings/finding.ts';
import { findingKinds } from '../../monitor/findings/finding.ts';
import { linkTo } from '../state/route.ts';
import { useShared } from '../state/shared.ts';
import { useDocument } from '../state/use-document.ts';
import { findings } from '../state/use-findings.ts';
import { Badge, Card, Note, Text } from './layout.tsx';

export const toneOf = (kind: Finding['kind']) =>
  findingKinds[kind].severity === 'critical' ? 'bad' : 'warn';

export function KindBadge({ kind }: { kind: Finding['kind'] }) {
  return <Badge tone={toneOf(kind)}>{findingKinds[kind].title}</Badge>;
}

/** Where one looks next. */
function targetOf({ kind, server, account = '', stream, consumer, cause }: Finding) {
  if (kind === 'stream_quarantined' || kind === 'stream_unknown') return [];
  if (stream && consumer)
    return ['Open the consumer', linkTo('consumers', { account, stream, consumer })];
  if (stream) return ['Open the stream', linkTo('streams', { account, stream })];
  if (kind === 'slow_consumers')
    return ['Closed connections', linkTo('connections', { state: 'closed' })];
  if (/ of its max_connections: [^:]*$/.test(cause))
    return ['Show connections', linkTo('connections')];
  if (kind === 'account_near_limit') return ['Open the streams', linkTo('streams')];
  return server && kind !== 'certificate_ends' ? ['Show servers', linkTo('servers')] : [];
}

export function FindingList({ rows }: { rows: readonly Finding[] }) {
  if (rows.length === 0) return null;
  const items = rows.map((one, i) => {
    const [label, href] = targetOf(one);
    return (
      <li key={`${one.kind} ${one.server} ${one.account} ${one.stream} ${one.consumer} ${i}`}>
        <KindBadge kind={one.kind} />
        <p>
          <Text of={one.cause} whole />{' '}
          <span class="remedy">
            {one.remedy} {href && href !== location.hash && <a href={href}>{label}</a>}
          </span>
          {one.commands?.map((command) => (
            <code key={command}>
              <Text of={command} whole />
            </code>
          ))}
        </p>
      </li>
    );
  });
  return <ul class="findings">{items}</ul>;
}

/** Those of one stream with its consumers, or of one consumer with its stream. */
export function FindingsOf({ args }: { args: Record<string, string> }) {
  const rows = useDocument('findings', args).value?.rows ?? [];
  return rows.length === 0 ? null : (
    <Card title="Problems found">
      <FindingList rows={rows} />
    </Card>
  );
}

/** Says so when the page shows only a part of the cluster. */
export function ScopeNote() {
  return useShared(findings)?.isPartial ? (
    <Note>
      The other servers of the cluster are not checked, and streams and consumers that run only on
      them are not shown. To see the whole cluster, <a href={linkTo('messages')}>log in</a> as a
      user of the system account, or set <code>monitor_cluster: true</code>.
    </Note>
  ) : null;
}
