/**
 * The answers below /ui. They only read, and tell no name and no subject that the other monitoring documents keep back,
 * unless `monitor_cluster` says so. Unlike those they are not for pages of other origins.
 */
import { JsonLater, jsonBody } from '../../base/json-pieces.ts';
import type { HttpAnswer, HttpRequest } from '../../transport/http/http-listener.ts';
import type { MonitorContext } from '../context.ts';
import { textAnswer } from '../endpoints.ts';
import type { Inspection } from '../findings/inspection.ts';
import { BadArgumentError, Query } from '../query.ts';
import { buildConnections, buildSubscriptions } from './connections.ts';
import type { Documents, SurveyedName } from './documents.ts';
import type { History } from './history.ts';
import { buildLinks } from './links.ts';
import type { Steps } from './list-page.ts';
import { buildListeners } from './listeners.ts';
import { pageAnswer, privateHeaders } from './page-answer.ts';
import { RateMeter } from './rate-meter.ts';
import { buildStatus } from './status.ts';
import { buildSubjects } from './subjects.ts';
import { surveyed } from './surveyed.ts';
import { SystemRequests } from './system-requests.ts';

type ListName = Exclude<keyof Documents, 'status' | 'trail' | SurveyedName>;

/** Each throws BadArgumentError before its first step. */
const lists: { [Name in ListName]: (from: Dashboard, query: Query) => Steps<Documents[Name]> } = {
  connections: buildConnections,
  subscriptions: buildSubscriptions,
  listeners: buildListeners,
  subjects: buildSubjects,
  links: buildLinks,
};

export class Dashboard {
  readonly context: MonitorContext;
  readonly history: History;
  readonly inspection: Inspection;
  /** Messages into and out of connections, and to subscriptions. */
  readonly rates: Record<'in' | 'out' | 'delivered', RateMeter>;
  private readonly systemRequests: SystemRequests;

  constructor(context: MonitorContext, history: History, inspection: Inspection) {
    const meter = () => new RateMeter(context.clock);
    this.context = context;
    this.history = history;
    this.inspection = inspection;
    this.systemRequests = new SystemRequests(inspection);
    this.rates = { in: meter(), out: meter(), delivered: meter() };
  }

  /** `name` is the path below /ui/. Undefined: there is no such thing. */
  async answer(
    name: string,
    rawQuery: string,
    request: HttpRequest,
  ): Promise<HttpAnswer | undefined> {
    if (name === '') return pageAnswer(request, this.context.options.websocket);
    const query = new Query(rawQuery);
    if (name === 'status') return jsonAnswer(buildStatus(this, query));
    if (name === 'trail') return jsonAnswer(buildTrail(this, query));
    try {
      const steps = await this.stepsOf(name, query);
      return steps && jsonAnswer(new JsonLater(() => steps));
    } catch (error) {
      if (error instanceof BadArgumentError) return textAnswer(400, error.message);
      throw error;
    }
  }

  close(): void {
    this.systemRequests.close();
  }

  private async stepsOf(name: string, query: Query): Promise<Steps<object> | undefined> {
    const { inspection } = this;
    if (Object.hasOwn(lists, name)) return lists[name as ListName](this, query);
    if (!Object.hasOwn(surveyed, name)) return undefined;
    return surveyed[name as SurveyedName]({ inspection, scope: inspection.openScope }, query);
  }
}

function buildTrail({ context, history }: Dashboard, query: Query): Documents['trail'] {
  const account = context.jetstream?.()?.accounts.get(query.text('account'));
  const stream = account?.streams.get(query.text('stream'));
  const consumer = query.text('consumer');
  return {
    points: history.trails.of(consumer === '' ? stream : stream?.consumers.get(consumer)),
  };
}

function jsonAnswer(document: object): HttpAnswer {
  const headers = [['Content-Type', 'application/json'], ...privateHeaders] as const;
  return { status: 200, headers, body: jsonBody(document) };
}
