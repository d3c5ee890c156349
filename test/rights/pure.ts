/** `decide` without a server. Every stream holds `$KV.b.>`, and has the consumers `c` and `own`, of which the user owns the second. */
import { PermissionSet, type SubjectPermissionInput } from '../../src/auth/permissions.ts';
import type { Json } from '../../src/base/foreign-json.ts';
import { decide, isQuestion } from '../../src/rights/decide.ts';
import { type Allowance, keyOf, type Refusal, type Request } from '../../src/rights/inquiry.ts';
import { Policy } from '../../src/rights/policy.ts';

export const inbox = `_INBOX.${'x'.repeat(22)}.1`;

export function policyWith(publish: Partial<SubjectPermissionInput>, deny?: string[]): Policy {
  return new Policy(
    new PermissionSet({
      publish: { allow: publish.allow, deny: publish.deny },
      subscribe: { allow: undefined, deny },
      response: undefined,
    }),
  );
}

export function requestTo(subject: string, body: object | string = '', reply = inbox): Request {
  const payload = Buffer.from(typeof body === 'string' ? body : JSON.stringify(body));
  return { subject, api: undefined, reply, header: undefined, payload, owner: 'A/me' };
}

function responseTo(subject: string): Json {
  if (subject.includes('.STREAM.INFO.')) return { config: { subjects: ['$KV.b.>'] } };
  if (subject.endsWith('.c')) return { config: {} };
  if (!subject.endsWith('.own')) return { error: { code: 404, err_code: 10014 } };
  return { config: { filter_subject: '$KV.b.k', metadata: { tnatsd_owner: 'A/me' } } };
}

export function settle(policy: Policy, request: Request): Allowance | Refusal {
  const facts = new Map<string, Json>();
  for (;;) {
    const verdict = decide(policy, request, facts);
    if (!isQuestion(verdict)) return verdict;
    facts.set(keyOf(verdict), responseTo(verdict.subject));
  }
}
