/**
 * The path /stopz. It waits for other servers, so it is not in the table of endpoints. The first request loads the check. A POST also
 * takes a permit (stop-permits.ts), which a probe that repeats its GET must not do.
 */
import { strictlyPercentDecoded } from '../../base/escapes.ts';
import { jsonBody } from '../../base/json-pieces.ts';
import type { HttpAnswer, HttpRequest } from '../../transport/http/http-listener.ts';
import type { MonitorContext } from '../context.ts';
import { joinPath } from '../paths.ts';
import { Query } from '../query.ts';
import { splitTarget } from '../router.ts';
import type { StopCheck } from './stop-check.ts';

export class StopRoute {
  private readonly context: MonitorContext;
  private readonly path: string;
  private readonly checks: { server?: StopCheck; machine?: StopCheck } = {};

  constructor(context: MonitorContext) {
    this.context = context;
    this.path = joinPath(`/${context.options.httpBasePath}`, 'stopz');
  }

  /** Undefined: the request is for another path. */
  answer(request: HttpRequest): Promise<HttpAnswer> | undefined {
    const { path, query } = splitTarget(request.target);
    return strictlyPercentDecoded(path) === this.path
      ? this.answerVerdict(new Query(query), request.method === 'POST')
      : undefined;
  }

  private async answerVerdict(query: Query, takesPermit: boolean): Promise<HttpAnswer> {
    const { StopCheck, machineTagOf } = await import('./stop-check.ts');
    const scope = query.text('scope') || 'server';
    if (scope !== 'server' && scope !== 'machine')
      return answerOf(400, { error: 'scope takes "server" or "machine"' });
    if (scope === 'machine' && machineTagOf(this.context.options) === undefined)
      return answerOf(400, {
        error: 'the check of a machine needs unique_tag, and a matching tag in server_tags',
      });
    const check = (this.checks[scope] ??= new StopCheck(this.context, scope === 'machine'));
    const verdict = await (takesPermit ? check.permit() : check.verdict());
    return answerOf(verdict.safe ? 200 : 503, verdict);
  }
}

function answerOf(status: number, document: object): HttpAnswer {
  return { status, headers: [['Content-Type', 'application/json']], body: jsonBody(document, 2) };
}
