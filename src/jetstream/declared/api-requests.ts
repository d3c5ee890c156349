/** Requests of the server to the JetStream API of an account, by the way that those of clients take. */

import { countOf, type Json, objectOf, parseObject, textOf } from '../../base/foreign-json.ts';
import { goJson } from '../../base/go-json.ts';
import { marks } from '../../subject/internal-subjects.ts';
import { wireSubject } from '../../subject/tokens.ts';
import type { AccountContext } from '../context/account-context.ts';

export type ApiOutcome =
  | { readonly config: Json; readonly error?: undefined }
  /** `errCode` 0: the API has not said it. */
  | { readonly error: string; readonly errCode: number };

const unanswered: ApiOutcome = { error: 'the JetStream API does not respond', errCode: 0 };

export class ApiRequests {
  private readonly withinMs: number;
  /** What ends each request that is in flight. */
  private readonly inFlight = new Set<(outcome: ApiOutcome) => void>();
  private isClosed = false;

  constructor(withinMs: number) {
    this.withinMs = withinMs;
  }

  /** For an info, what is answered with one, or a pause. `subject`: below `$JS.API.`. */
  ask(account: AccountContext, subject: string, body?: object): Promise<ApiOutcome> {
    if (this.isClosed) return Promise.resolve(unanswered);
    const { client, host, ids } = account;
    const inbox = `$JSC.R.${marks.members}${ids.next()}`;
    return new Promise((resolve) => {
      const end = (outcome: ApiOutcome): void => {
        timer.clear();
        client.unsubscribe(sub);
        this.inFlight.delete(end);
        resolve(outcome);
      };
      const timer = host.timers.after(this.withinMs, () => end(unanswered));
      const sub = client.subscribe(inbox, (_subject, _reply, _header, payload) => {
        const outcome = decodeOutcome(payload);
        if (outcome !== undefined) end(outcome);
      });
      this.inFlight.add(end);
      const payload = Buffer.from(body === undefined ? '' : goJson(body), 'utf8');
      if (account.publish(wireSubject(`$JS.API.${subject}`), payload, undefined, inbox) === 0)
        end(unanswered);
    });
  }

  close(): void {
    this.isClosed = true;
    for (const end of this.inFlight) end(unanswered);
  }
}

/** Undefined: it is no response of the API. */
function decodeOutcome(payload: Buffer): ApiOutcome | undefined {
  const { type, error, config } = parseObject(payload.toString('utf8')) ?? {};
  if (!textOf(type).startsWith('io.nats.jetstream.api.')) return undefined;
  if (error === undefined && textOf(type).endsWith('_pause_response')) return { config: {} };
  if (error === undefined) return config === undefined ? undefined : { config: objectOf(config) };
  const { description, err_code } = objectOf(error);
  const errCode = countOf(err_code);
  return { error: `${textOf(description).replace(/\p{Cc}/gu, ' ')} (${errCode})`, errCode };
}
