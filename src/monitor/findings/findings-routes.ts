/** The two paths that have findings, and so may take a moment: /findings and /metrics. What makes them is loaded by the first request. */
import { strictlyPercentDecoded } from '../../base/escapes.ts';
import { jsonBody } from '../../base/json-pieces.ts';
import type { HttpAnswer, HttpRequest } from '../../transport/http/http-listener.ts';
import type { MonitorContext } from '../context.ts';
import { joinPath } from '../paths.ts';
import { type Router, splitTarget } from '../router.ts';
import type { Inspection } from './inspection.ts';

export class FindingsRoutes {
  private readonly context: MonitorContext;
  private readonly router: Router;
  private readonly base: string;
  private loaded: Inspection | undefined;

  constructor(context: MonitorContext, router: Router) {
    this.context = context;
    this.router = router;
    this.base = `/${context.options.httpBasePath}`;
  }

  async inspection(): Promise<Inspection> {
    const { Inspection } = await import('./inspection.ts');
    return (this.loaded ??= new Inspection(this.context));
  }

  /** Undefined: the request is for another path. */
  answer(request: HttpRequest): Promise<HttpAnswer> | undefined {
    const path = strictlyPercentDecoded(splitTarget(request.target).path);
    if (path === joinPath(this.base, 'findings')) return this.answerFindings();
    return path === joinPath(this.base, 'metrics') ? this.answerMetrics(request) : undefined;
  }

  close(): void {
    this.loaded?.close();
  }

  /** Not for pages of other origins. */
  private async answerFindings(): Promise<HttpAnswer> {
    const { buildFindings } = await import('./findings-document.ts');
    const body = jsonBody(await buildFindings(await this.inspection()), 2);
    return { status: 200, headers: [['Content-Type', 'application/json']], body };
  }

  private async answerMetrics(request: HttpRequest): Promise<HttpAnswer> {
    const { buildFindingsMetrics } = await import('./findings-metrics.ts');
    const findings = await buildFindingsMetrics(await this.inspection());
    const answer = await this.router(request);
    return answer.status === 200 ? { ...answer, body: followedBy(answer.body, findings) } : answer;
  }
}

function followedBy(body: HttpAnswer['body'], more: string): HttpAnswer['body'] {
  if (typeof body === 'string' || Buffer.isBuffer(body)) return body.toString() + more;
  return (function* () {
    yield* body;
    yield more;
  })();
}
