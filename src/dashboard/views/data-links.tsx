/** The short way from the overview into a stream, bucket or object store. */
import { useState } from 'preact/hooks';
import { streamNames } from '../client/jetstream-api.ts';
import { sessionsStream } from '../client/mqtt-records.ts';
import { session } from '../client/session.ts';
import { kindOf, plainStream } from '../client/stream-kinds.ts';
import { useAnswer } from '../client/use-answer.ts';
import { count } from '../format.ts';
import { Text } from '../parts/layout.tsx';
import { Search } from '../parts/table.tsx';
import { linkTo, linkToStream, type ViewProps } from '../state/route.ts';
import { useShared } from '../state/shared.ts';
import { fetchDocument } from '../state/use-document.ts';

const shownMax = 12;

interface Named {
  account: string;
  name: string;
}

interface Found {
  rows: readonly Named[];
  total: number;
}

/** A user gets those of their account, on whatever server; others those that the page shows. */
async function find(account: string, search: string, signal: AbortSignal): Promise<Found> {
  const names = account === '' ? undefined : await streamNames().catch(() => undefined);
  if (names === undefined) return fetchDocument('streams', { search, sort: 'name' }, signal);
  const found = names.filter((name) => name.toLowerCase().includes(search.toLowerCase()));
  return { rows: found.map((name) => ({ account, name })), total: found.length };
}

/** Of the streams of MQTT one stands for all. */
const isShown = ({ name }: Named): boolean => name === sessionsStream || !name.startsWith('$MQTT_');

/** They are asked for again when `streams`, their number, changes. */
export function DataLinks({ status, streams }: Pick<ViewProps, 'status'> & { streams: number }) {
  const { account = '' } = useShared(session);
  const own = account === status.systemAccount ? '' : account;
  const [search, setSearch] = useState('');
  const { value } = useAnswer(`${streams} ${own} ${search}`, (signal) => find(own, search, signal));
  if (value === undefined || (value.total === 0 && search === '')) return null;
  const wanted = value.rows.filter(isShown);
  const shown = wanted.slice(0, shownMax);
  const more = value.total - value.rows.length + wanted.length - shown.length;
  const hasAccounts = new Set(shown.map((one) => one.account)).size > 1;
  return (
    <section class="card data-links" aria-label="Browse and edit">
      <h2>Browse and edit</h2>
      {shown.map((one) => (
        <DataLink key={`${one.name} ${one.account}`} {...one} hasAccount={hasAccounts} />
      ))}
      {more > 0 && <small>and {count(more)} more</small>}
      {shown.length === 0 && <small>Nothing matches the search.</small>}
      {(more > 0 || search !== '') && <Search label="Data" value={search} onSearch={setSearch} />}
    </section>
  );
}

function DataLink({ account, name, hasAccount }: Named & { hasAccount: boolean }) {
  const kind = kindOf(name);
  const isMqtt = name === sessionsStream;
  const notes = [kind !== plainStream && kind.noun, hasAccount && account].filter(Boolean);
  return (
    <a
      href={
        isMqtt ? linkTo('data', { account, kind: 'mqtt' }) : linkToStream(account, name, 'messages')
      }
    >
      <Text of={isMqtt ? 'MQTT devices' : name.slice(kind.prefix.length)} />{' '}
      {notes.length > 0 && (
        <small>
          <Text of={notes.join(', ')} />
        </small>
      )}
    </a>
  );
}
