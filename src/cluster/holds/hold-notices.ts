/** What the exchanges about holds have in common. */
import { isTexts, type Json, textOf } from '../../base/foreign-json.ts';
import type { Connection } from '../../connection/connection.ts';
import { type HoldOrder, holdKeyForm } from '../../deliver/holds.ts';
import { markQueuePrefix } from '../../subject/subscription.ts';
import { isValidSubject } from '../../subject/validate.ts';

export interface HoldLinks {
  routeConnections(): Iterable<Connection>;
  outboundGateways(): Iterable<Connection>;
  leafConnections(): Iterable<Connection>;
}

/** How long a leader waits for servers outside its cluster to hold. */
export const confirmedMsMax = 1000;

/** Each subject takes a subscription too. */
export const subjectBytesOf = (lines: readonly string[]): number =>
  lines.reduce((sum, line) => sum + line.length + 128, 0);

export function decodeOrder(json: Json): HoldOrder | undefined {
  const { stored, requests, api, system = [] } = json;
  const key = textOf(json.key);
  if (!holdKeyForm.test(key)) return undefined;
  if (!isTexts(stored) || !isTexts(requests) || !isTexts(api) || !isTexts(system)) return undefined;
  const isValid = (line: string): boolean => {
    const [subject = '', queue = ''] = line.split(' ');
    return isValidSubject(subject) && !/\s/.test(queue) && !queue.startsWith(markQueuePrefix);
  };
  if (![...stored, ...requests, ...api, ...system].every(isValid)) return undefined;
  const [label, account] = [textOf(json.label), textOf(json.account)];
  const order = {
    key,
    label,
    account,
    stored,
    requests,
    api,
    system,
    isWide: json.isWide === true,
  };
  const leafCluster = textOf(json.leafCluster);
  return leafCluster === '' ? order : { ...order, leafCluster };
}
