/** The documents that come from a survey: of this server, or of the whole cluster for those who may see it. */
import type { Finding } from '../findings/finding.ts';
import { statusOf } from '../findings/findings-document.ts';
import type { Inspection } from '../findings/inspection.ts';
import type { Query } from '../query.ts';
import type { ServerRow } from '../survey/rows.ts';
import type { Survey } from '../survey/survey.ts';
import type { Documents, Findings, ReceiverRow, SurveyedName } from './documents.ts';
import { type ListRules, listPage, type Steps } from './list-page.ts';
import { buildLoads } from './loads.ts';
import { buildMoves } from './moves.ts';
import { findReceivers } from './receivers.ts';
import { buildConsumers, buildStreams, namedConsumer } from './streams.ts';

export interface Viewer {
  readonly inspection: Inspection;
  readonly scope: 'server' | 'cluster';
}

/** A small survey is ready by then. For a large one the last is shown meanwhile. */
const waitMs = 30;

/** Each rejects with BadArgumentError before its first step. */
export const surveyed: {
  [Name in SurveyedName]: (viewer: Viewer, query: Query) => Promise<Steps<Documents[Name]>>;
} = {
  findings: buildFindings,
  servers: async (viewer, query) =>
    listPage((await surveyOf(viewer)).servers.values(), serverRules, query),
  loads: async (viewer, query) => buildLoads(await surveyOf(viewer), query),
  moves: async (viewer, query) =>
    buildMoves(viewer.inspection.context, await surveyOf(viewer), query),
  streams: async (viewer, query) => buildStreams(await surveyOf(viewer), query),
  consumers: async (viewer, query) =>
    buildConsumers(viewer.inspection.context, await surveyOf(viewer), query),
  receivers: buildReceivers,
};

async function surveyOf({ inspection, scope }: Viewer): Promise<Survey> {
  const surveyor = inspection.surveyor(scope);
  return ((await surveyor.within(waitMs)) ?? (await surveyor.current())).survey;
}

const serverRules: ListRules<ServerRow, ServerRow> = {
  keys: { name: ({ name }) => name },
  textOf: ({ name, state, version }) => `${name}\n${state}\n${version}`,
  rowOf: (row) => row,
};

const findingRules: ListRules<Finding, Finding> = {
  keys: { kind: () => 0 },
  textOf: ({ kind, cause }) => `${kind}\n${cause}`,
  rowOf: (row) => row,
};

const receiverRules: ListRules<ReceiverRow, ReceiverRow> = {
  keys: { name: ({ name }) => name },
  textOf: ({ name }) => name,
  rowOf: (row) => row,
};

/** It never waits for a survey: a lost server is named at once. */
async function buildFindings(
  { inspection, scope }: Viewer,
  query: Query,
): Promise<Steps<Findings>> {
  const examination = await inspection.surveyor(scope).within(waitMs);
  const all = inspection.findingsOf(examination);
  const [account, stream, consumer] = ['account', 'stream', 'consumer'].map((one) =>
    query.text(one),
  );
  const isWanted = (one: Finding): boolean =>
    one.account === account &&
    one.stream === stream &&
    (consumer === '' || (one.consumer ?? consumer) === consumer);
  const page = listPage(stream === '' ? all : all.filter(isWanted), findingRules, query);
  const survey = examination?.survey;
  const more = {
    status: examination === undefined && all.length === 0 ? undefined : statusOf(all),
    isPartial: scope === 'server' && inspection.roll.members().length > 0,
    streams: survey?.streams.size,
    consumers: survey?.consumers.size,
  };
  return (function* () {
    return { ...(yield* page), ...more };
  })();
}

async function buildReceivers(viewer: Viewer, query: Query) {
  const consumer = namedConsumer(await surveyOf(viewer), query);
  const { context } = viewer.inspection;
  const rows = consumer && (await findReceivers(context, consumer, viewer.scope === 'cluster'));
  return listPage(rows ?? [], receiverRules, query);
}
