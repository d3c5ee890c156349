import { FindingList } from '../parts/findings.tsx';
import { Card, Note, Problem } from '../parts/layout.tsx';
import { Pager, Search } from '../parts/table.tsx';
import { useRemembered } from '../state/route.ts';
import { useDocument } from '../state/use-document.ts';

export function Findings() {
  const [asked, ask] = useRemembered('findings', { search: '', offset: 0 });
  const { value: page, error } = useDocument('findings', asked);
  const search = (
    <Search
      label="Findings"
      value={asked.search}
      onSearch={(text) => ask({ search: text, offset: 0 })}
    />
  );
  return (
    <Card title="Findings" tools={search}>
      <Problem text={error} />
      <FindingList rows={page?.rows ?? []} />
      {page?.status && page.total === 0 && (
        <Note>{asked.search ? 'Nothing matches the search.' : 'No problems were found.'}</Note>
      )}
      <Pager page={page} onTurn={(offset) => ask({ ...asked, offset })} />
    </Card>
  );
}
