import type { ListenerRow } from '../../monitor/dashboard/documents.ts';
import { Field, Form } from '../parts/form.tsx';
import { Card, Link } from '../parts/layout.tsx';
import { ServerList } from '../parts/server-list.tsx';
import { type Column, textColumn } from '../parts/table.tsx';
import { linkTo, type ViewProps } from '../state/route.ts';
import { subscriptionColumns } from './connections.tsx';
import { SubjectTree } from './subject-tree.tsx';

const columns: Column<ListenerRow>[] = [
  textColumn('Listener', listenerOf),
  textColumn('Kind', (row) => row.kind),
  textColumn('Account', (row) => row.account),
  ...subscriptionColumns,
];

function listenerOf({ kind, name, cid, account }: ListenerRow) {
  if (cid !== undefined)
    return <Link to={linkTo('connections', { cid })} text={name.trim() || `Connection ${cid}`} />;
  return kind === 'Stream' ? (
    <Link to={linkTo('streams', { account, stream: name })} text={name} />
  ) : (
    name
  );
}

export function Subjects({ args }: ViewProps) {
  const subject = args.get('subject') ?? '';
  return (
    <>
      <Card title="Find subscribers">
        <Form
          inline
          verb="Find"
          run={(values) =>
            location.assign(linkTo('subjects', { subject: values('Subject').trim() }))
          }
        >
          <Field name="Subject" value={subject} placeholder="orders.eu.1" />
        </Form>
      </Card>
      {subject && (
        <ServerList
          name="listeners"
          label="Listeners"
          args={{ subject }}
          columns={columns}
          sort="subject"
          empty="No client is subscribed to this subject."
        />
      )}
      <SubjectTree />
    </>
  );
}
