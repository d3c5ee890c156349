/** Accounts, and below them the tokens of subscribed subjects. Each open branch asks for a page of its own level. */
import { useState } from 'preact/hooks';
import type { SubjectRow } from '../../monitor/dashboard/documents.ts';
import { compact, count, visible } from '../format.ts';
import { Card, Link, Note, Problem, Share, Text } from '../parts/layout.tsx';
import {
  Cells,
  type Column,
  numberColumn,
  Pager,
  TableFrame,
  textColumn,
} from '../parts/table.tsx';
import { linkTo, useRemembered } from '../state/route.ts';
import { useDocument } from '../state/use-document.ts';

/** The arguments of a level; without an account, that of the accounts. */
type Place = { account: string; prefix: string; sort: string; system: boolean };

interface Node extends SubjectRow {
  place: Place;
  /** The rate that fills a bar. */
  scale: number;
  isOpen: boolean;
  toggle: () => void;
}

/** So few accounts are open from the beginning. */
const openAccountsMax = 3;

const columns: Column<Node>[] = [
  textColumn('Account and subject', (node) => <Name {...node} />, 'name'),
  numberColumn(
    'Msgs/s',
    ({ rate, scale }) => (
      <>
        {compact(rate)} <Share part={rate ?? 0} of={scale} />
      </>
    ),
    'rate',
  ),
  numberColumn('Delivered', (node) => count(node.msgs), 'msgs'),
  numberColumn('Subscriptions', (node) => count(node.subscriptions), 'subscriptions'),
];

export function SubjectTree() {
  const [asked, ask] = useRemembered('tree', { sort: '-msgs', system: false });
  const system = (
    <label>
      <input
        type="checkbox"
        checked={asked.system}
        onChange={() => ask({ ...asked, system: !asked.system })}
      />{' '}
      System subjects
    </label>
  );
  return (
    <Card title="Subscribed subjects" tools={system}>
      <TableFrame
        label="Subscribed subjects"
        columns={columns}
        sort={asked.sort}
        onSort={(sort) => ask({ ...asked, sort })}
      >
        <Level place={{ ...asked, account: '', prefix: '' }} />
      </TableFrame>
      <Note>
        Rates count deliveries. For the rates of published subjects, subscribe under{' '}
        <a href={linkTo('messages')}>Messages</a>.
      </Note>
    </Card>
  );
}

function Level({ place, scale }: { place: Place; scale?: number }) {
  const [offset, setOffset] = useState(0);
  const { value: page, error } = useDocument('subjects', { ...place, offset });
  const { rows = [], total = 0 } = page ?? {};
  const largest = scale ?? Math.max(...rows.map(({ rate = 0 }) => rate));
  const opens = place.account === '' && total <= openAccountsMax;
  return (
    <>
      {rows.map((row) => (
        <Branch key={row.name} node={{ ...row, place, scale: largest }} opens={opens} />
      ))}
      {(error || total > rows.length || page?.total === 0) && (
        <tr>
          <td colSpan={columns.length}>
            <Problem text={error} />
            {page?.total === 0 && 'No subscriptions.'}
            <Pager page={page} onTurn={setOffset} />
          </td>
        </tr>
      )}
    </>
  );
}

function Branch({ node, opens }: { node: Omit<Node, 'isOpen' | 'toggle'>; opens: boolean }) {
  const [isOpen, setOpen] = useState(opens);
  const { place, name, scale, hasChildren } = node;
  const below = place.account === '' ? { account: name } : { prefix: `${place.prefix}${name}.` };
  return (
    <>
      <Cells columns={columns} row={{ ...node, isOpen, toggle: () => setOpen(!isOpen) }} />
      {isOpen && hasChildren && <Level place={{ ...place, ...below }} scale={scale} />}
    </>
  );
}

function Name({ name, place: { account, prefix }, hasChildren, isOpen, toggle }: Node) {
  const depth = account === '' ? 0 : prefix.split('.').length;
  const subject = prefix + name;
  return (
    <span class="branch" style={{ marginLeft: `${depth * 1.1}rem` }}>
      {hasChildren ? (
        <button
          type="button"
          aria-expanded={isOpen}
          aria-label={visible(subject, 120)}
          onClick={toggle}
        >
          <Text of={subject} />
        </button>
      ) : (
        <Link to={linkTo('subjects', { subject })} text={subject} />
      )}
    </span>
  );
}
