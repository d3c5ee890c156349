/** All of the dashboard that runs while nobody looks: the history. The rest is loaded by the first request. */
import { strictlyPercentDecoded } from '../../base/escapes.ts';
import type { Timer } from '../../platform/clock.ts';
import type { HttpAnswer, HttpRequest } from '../../transport/http/http-listener.ts';
import type { MonitorContext } from '../context.ts';
import type { Inspection } from '../findings/inspection.ts';
import { joinPath } from '../paths.ts';
import { notFound, splitTarget } from '../router.ts';
import type { Dashboard } from './dashboard.ts';
import { History } from './history.ts';

/** So long after the last request, what was noted for rates is dropped. */
const idleMs = 30_000;

export class DashboardSwitch {
  private readonly context: MonitorContext;
  private readonly inspection: () => Promise<Inspection>;
  private readonly base: string;
  /** Undefined while the dashboard is off. */
  private history: History | undefined;
  private dashboard: Dashboard | undefined;
  private idle: Timer | undefined;
  private closed = false;

  constructor(context: MonitorContext, inspection: () => Promise<Inspection>) {
    this.inspection = inspection;
    this.context = context;
    this.base = joinPath(`/${context.options.httpBasePath}`, 'ui');
  }

  /** At the start and after each reload. */
  followOptions(): void {
    if (this.context.options.dashboard && !this.closed) {
      this.history ??= new History(this.context);
      return;
    }
    this.history?.stop();
    this.history = undefined;
    this.rest();
  }

  close(): void {
    this.closed = true;
    this.followOptions();
  }

  /** Undefined: the request is not for the dashboard. */
  answer(request: HttpRequest): Promise<HttpAnswer> | undefined {
    const { path, query } = splitTarget(request.target);
    const decoded = strictlyPercentDecoded(path) ?? '';
    if (this.history === undefined || !`${decoded}/`.startsWith(`${this.base}/`)) return undefined;
    const name = decoded.slice(this.base.length + 1);
    return this.wake().then(
      async (dashboard) => (await dashboard?.answer(name, query, request)) ?? notFound,
    );
  }

  private async wake(): Promise<Dashboard | undefined> {
    const { Dashboard } = await import('./dashboard.ts');
    const inspection = await this.inspection();
    if (this.history === undefined) return undefined;
    this.idle?.clear();
    this.idle = this.context.timers.after(idleMs, () => this.rest());
    return (this.dashboard ??= new Dashboard(this.context, this.history, inspection));
  }

  private rest(): void {
    this.idle?.clear();
    this.dashboard?.close();
    this.dashboard = undefined;
  }
}
