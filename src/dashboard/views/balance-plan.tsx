/** An imbalance that matters, with the commands against it. */
import { FindingList } from '../parts/findings.tsx';
import { Card } from '../parts/layout.tsx';
import { useDocument } from '../state/use-document.ts';

export function BalancePlan() {
  const found = useDocument('findings', { search: 'load_uneven' }).value?.rows ?? [];
  const rows = found.filter(({ kind }) => kind === 'load_uneven');
  return rows.length === 0 ? null : (
    <Card title="Balance">
      <FindingList rows={rows} />
    </Card>
  );
}
