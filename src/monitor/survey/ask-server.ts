/** Requests to one other server in the system account, bounded in time. */
import { isObject, type Json, parseObject } from '../../base/foreign-json.ts';
import { withHeader } from '../../deliver/message-header.ts';
import { type Question, reportHeaderName } from '../../events/system-line.ts';
import type { MonitorContext } from '../context.ts';

export type Asker = Pick<MonitorContext, 'systemLine' | 'timers'>;

/** `unasked`: no route carries the request. */
export type Outcome = 'answered' | 'late' | 'unasked';

/** After a stall of this server itself the response may wait in the socket: it gets a moment to be read. */
const graceMs = 100;

export const requestSubject = (serverId: string, name: string): string =>
  `$SYS.REQ.SERVER.${serverId}.${name}`;

/** `onResponse` returns true when it has enough. */
export function askServer(
  context: Asker,
  question: Question,
  timeoutMs: number,
  onResponse: (payload: Buffer) => boolean,
): Promise<Outcome> {
  const { timers } = context;
  return new Promise((resolve) => {
    const finish = (outcome: Outcome): void => {
      timer.clear();
      end?.();
      resolve(outcome);
    };
    let timer = timers.after(timeoutMs, () => {
      timer = timers.after(graceMs, () => finish('late'));
    });
    const end = context.systemLine?.()?.ask(question, (payload) => {
      if (onResponse(payload)) finish('answered');
    });
    if (end === undefined) finish('unasked');
  });
}

export const reportHeader = withHeader(undefined, reportHeaderName, '1');

interface DocumentRequest {
  readonly timeoutMs: number;
  readonly bytesMax: number;
  readonly header?: Buffer | undefined;
}

const smallDocument: DocumentRequest = { timeoutMs: 2000, bytesMax: 1 << 20 };

/** A monitoring document. Undefined: none came, or it is too long. */
export async function askDocument(
  context: Asker,
  subject: string,
  options: object,
  { timeoutMs, bytesMax, header } = smallDocument,
): Promise<Json | undefined> {
  let data: unknown;
  const question = { subject, payload: JSON.stringify(options), header };
  await askServer(context, question, timeoutMs, (payload) => {
    if (payload.length <= bytesMax) data = parseObject(payload.toString())?.data;
    return true;
  });
  return isObject(data) ? data : undefined;
}
