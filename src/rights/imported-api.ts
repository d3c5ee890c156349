/** An account can import JetStream's subjects under other names. Requests are decided by the subject that JetStream gets. */
import type { Account } from '../account/account.ts';
import type { ServiceImport } from '../account/imports.ts';
import { isOfJetStream } from '../auth/rights.ts';
import { matchesSubject, subjectsCollide } from '../subject/match.ts';
import { type SubjectSet, setWithoutRules } from './subject-set.ts';

const bordersMax = 4;
const prefixed = /^\$JS\.(?:API|[^.]+\.API)(\..+)$/;

/** The local subjects of imports that may rename a message to a subject of JetStream. */
export function renamedToJetStream(account: Account): SubjectSet | undefined {
  const imports = account.serviceImports.filter((one) => leadsToJetStream(one, 1));
  return imports.length === 0 ? undefined : setWithoutRules(imports.map(({ from }) => from));
}

function leadsToJetStream(service: ServiceImport, borders: number): boolean {
  const { from, to, account } = service;
  if (['$JS.>', '$KV.>', '$O.>'].some((one) => subjectsCollide(one, to))) return from !== to;
  const leadsOn = (next: ServiceImport): boolean =>
    subjectsCollide(next.from, to) && leadsToJetStream(next, borders + 1);
  return borders < bordersMax && account.serviceImports.some(leadsOn);
}

/** `api` is as in `Request`. */
export function resolveImport(
  account: Account,
  published: string,
): { subject: string; api: string | undefined } {
  let [subject, imports] = [published, account.serviceImports];
  for (let borders = 1; borders <= bordersMax; borders++) {
    const service = imports.find(
      (one) => matchesSubject(one.from, subject) && leadsToJetStream(one, borders),
    );
    if (service === undefined) break;
    [subject, imports] = [service.exporterSubject(subject), service.account.serviceImports];
  }
  if (subject === published || !isOfJetStream(subject))
    return { subject: published, api: undefined };
  const rest = prefixed.exec(subject)?.[1];
  if (rest === undefined) return { subject, api: undefined };
  return { subject, api: published.endsWith(rest) ? published.slice(0, -rest.length) : '' };
}
