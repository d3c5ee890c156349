/** Asks one server for its load report. */
import { listOf, parseObject } from '../../../base/foreign-json.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { Questions } from '../questions.ts';
import {
  decodeGroupReport,
  decodeServerReport,
  type GroupReport,
  groupsPerPart,
  type LoadReport,
  type LoadRequest,
  loadSubject,
  partsMax,
} from './load-report.ts';

const responseMs = 5000;

/** Resolves with undefined unless the whole report has come in time. */
export async function askLoad(
  questions: Pick<Questions, 'ask'>,
  peer: PeerId,
  request: LoadRequest,
): Promise<LoadReport | undefined> {
  const groups = new Map<string, GroupReport>();
  let report: LoadReport | undefined;
  let parts = 0;
  const body = Buffer.from(JSON.stringify(request));
  await questions.ask(loadSubject(peer), body, responseMs, (payload) => {
    const sent = parseObject(payload.toString());
    if (sent === undefined || sent.part !== parts++ || parts > partsMax) return true;
    for (const group of listOf(sent.groups).slice(0, groupsPerPart).map(decodeGroupReport))
      groups.set(group.name, group);
    if (sent.server !== undefined) report = { server: decodeServerReport(sent.server), groups };
    return report !== undefined;
  });
  return report;
}
