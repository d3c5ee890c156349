/** /ui/loads: the load, storage and replicas of each server with JetStream that was examined. */
import type { Query } from '../query.ts';
import type { ServerFacts } from '../survey/facts.ts';
import type { LoadRow } from '../survey/rows.ts';
import type { Survey } from '../survey/survey.ts';
import type { ListPage } from './documents.ts';
import { type ListRules, listPage, type Steps } from './list-page.ts';

const rules: ListRules<LoadRow, LoadRow> = {
  keys: {
    name: ({ name }) => name,
    load: ({ load }) => load,
    busy: ({ busyShare }) => busyShare,
    replicas: ({ replicas }) => replicas,
    store: ({ store }) => store?.used,
    memory: ({ memory }) => memory?.used,
  },
  textOf: ({ name }) => name,
  rowOf: (row) => row,
};

export function buildLoads(
  { servers, serverFacts }: Survey,
  query: Query,
): Steps<ListPage<LoadRow>> {
  const loadMax = Math.max(0, ...[...serverFacts.keys()].map((name) => servers.get(name)!.load));
  const rows = [...serverFacts].map(([name, facts]): LoadRow => {
    const { replicas, load, busyShare } = servers.get(name)!;
    const [store, memory] = [usageOf(facts, 'max_file_store'), usageOf(facts, 'max_memory_store')];
    return {
      name,
      replicas,
      load,
      loadMax,
      busyShare,
      store,
      memory,
      isDraining: facts.drain !== undefined,
    };
  });
  return listPage(
    rows.filter(({ store, memory }) => store ?? memory),
    rules,
    query,
  );
}

function usageOf({ limits }: ServerFacts, name: string): LoadRow['store'] {
  const limit = limits.find((one) => one.name === name && one.account === '' && one.max > 0);
  return limit && { used: limit.used, max: limit.max };
}
