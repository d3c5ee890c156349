/** The path /stopz. It waits for other servers, so it is not in the table of endpoints. The first request loads the check. */
import { jsonBody } from '../../base/json-pieces.ts';
import type { HttpAnswer, HttpRequest } from '../../transport/http/http-listener.ts';
import type { MonitorContext } from '../context.ts';
import { joinPath } from '../paths.ts';
import { decodePath, splitTarget } from '../router.ts';
import type { StopCheck } from './stop-check.ts';

export class StopRoute {
  private readonly context: MonitorContext;
  private readonly path: string;
  private check: StopCheck | undefined;

  constructor(context: MonitorContext) {
    this.context = context;
    this.path = joinPath(`/${context.options.httpBasePath}`, 'stopz');
  }

  /** Undefined: the request is for another path. */
  answer(request: HttpRequest): Promise<HttpAnswer> | undefined {
    const path = decodePath(splitTarget(request.target).path);
    return path === this.path ? this.answerVerdict() : undefined;
  }

  private async answerVerdict(): Promise<HttpAnswer> {
    const { StopCheck } = await import('./stop-check.ts');
    const verdict = await (this.check ??= new StopCheck(this.context)).verdict();
    return {
      status: verdict.safe ? 200 : 503,
      headers: [['Content-Type', 'application/json']],
      body: jsonBody(verdict, 2),
    };
  }
}
