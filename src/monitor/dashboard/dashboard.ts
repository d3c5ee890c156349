/**
 * The answers below /ui. They only read, and tell no name and no subject that the other monitoring documents keep back.
 * Unlike those they are not for pages of other origins.
 */
import { JsonLater, jsonBody } from '../../base/json-pieces.ts';
import type { HttpAnswer, HttpRequest } from '../../transport/http/http-listener.ts';
import type { MonitorContext } from '../context.ts';
import { textAnswer } from '../endpoints.ts';
import { BadArgumentError, Query } from '../query.ts';
import { Backlogs } from './backlogs.ts';
import { buildConnections, buildSubscriptions } from './connections.ts';
import type { Documents } from './documents.ts';
import type { History } from './history.ts';
import { buildLinks } from './links.ts';
import type { Steps } from './list-page.ts';
import { buildListeners } from './listeners.ts';
import { pageAnswer, privateHeaders } from './page-answer.ts';
import { RateMeter } from './rate-meter.ts';
import { buildStatus } from './status.ts';
import { buildConsumers, buildStreams } from './streams.ts';
import { buildSubjects } from './subjects.ts';

type ListName = Exclude<keyof Documents, 'status'>;

/** Each throws BadArgumentError before its first step. */
const lists: { [Name in ListName]: (from: Dashboard, query: Query) => Steps<Documents[Name]> } = {
  connections: buildConnections,
  subscriptions: buildSubscriptions,
  listeners: buildListeners,
  subjects: buildSubjects,
  streams: buildStreams,
  consumers: buildConsumers,
  links: buildLinks,
};

export class Dashboard {
  readonly context: MonitorContext;
  readonly history: History;
  readonly backlogs: Backlogs;
  /** Messages into connections and streams, out of connections and consumers, and to subscriptions. */
  readonly rates: Record<'in' | 'out' | 'delivered', RateMeter>;

  constructor(context: MonitorContext, history: History) {
    const meter = () => new RateMeter(context.clock);
    this.context = context;
    this.history = history;
    this.backlogs = new Backlogs(context);
    this.rates = { in: meter(), out: meter(), delivered: meter() };
  }

  /** `name` is the path below /ui/. Undefined: there is no such thing. */
  answer(name: string, rawQuery: string, request: HttpRequest): HttpAnswer | undefined {
    if (name === '') return pageAnswer(request, this.context.options.websocket);
    const query = new Query(rawQuery);
    if (name === 'status') return jsonAnswer(buildStatus(this, query));
    if (!Object.hasOwn(lists, name)) return undefined;
    try {
      const steps = lists[name as ListName](this, query);
      return jsonAnswer(new JsonLater(() => steps));
    } catch (error) {
      if (error instanceof BadArgumentError) return textAnswer(400, error.message);
      throw error;
    }
  }
}

function jsonAnswer(document: object): HttpAnswer {
  const headers = [['Content-Type', 'application/json'], ...privateHeaders] as const;
  return { status: 200, headers, body: jsonBody(document) };
}
