/**
 * With `dashboard_login`, /ui/socket of the monitoring port is a WebSocket for the dashboard's own page. Who comes in
 * there is a WebSocket client like any other, and logs in like one, or with the ticket of an earlier login.
 */
import { joinHostPort } from '../../base/go-url.ts';
import type { Connection } from '../../connection/connection.ts';
import { offeredTickets, ticketOutcomes } from '../../monitor/dashboard/ticket-protocols.ts';
import { joinPath } from '../../monitor/paths.ts';
import type { Scheduler } from '../../platform/clock.ts';
import type { Stream } from '../../platform/network.ts';
import { guardStream } from '../../platform/stream-fault.ts';
import type { HttpUpgrades } from '../../transport/http/http-upgrades.ts';
import type { TlsDescription } from '../../transport/tls/tls-context.ts';
import type { HttpRequestHead } from '../../transport/websocket/http-head.ts';
import { foreignPageProblem } from '../../transport/websocket/own-page.ts';
import {
  judgeUpgrade,
  type Upgraded,
  type UpgradeRules,
} from '../../transport/websocket/upgrade.ts';
import { acceptUpgraded, type UpgradedHost } from './accept-upgraded.ts';
import { guardStranger } from './guard-stranger.ts';
import { defaultsFor, LoginTickets, type TicketHost } from './login-tickets.ts';

export interface DashboardSocketHost extends UpgradedHost, TicketHost {
  readonly scheduler: Scheduler;
  readonly ready: boolean;
  readonly stopped: Promise<unknown>;
  mayLog(line: string): boolean;
}

/** The origin is checked before, more strictly. No cookies: a browser sends them to every port of a host. */
const rules: Omit<UpgradeRules, 'ownHosts'> = {
  sameOrigin: false,
  allowedOrigins: [],
  isLocal: false,
  jwtCookie: '',
  usernameCookie: '',
  passwordCookie: '',
  tokenCookie: '',
  compression: false,
  headers: {},
  mqtt: false,
};

const statusTexts = {
  400: 'Bad Request',
  403: 'Forbidden',
  404: 'Not Found',
  405: 'Method Not Allowed',
  503: 'Service Unavailable',
};

interface Refusal {
  readonly status: keyof typeof statusTexts;
  /** For the log only. */
  readonly reason: string;
}

export class DashboardSocket implements HttpUpgrades {
  private readonly host: DashboardSocketHost;
  private readonly path: string;
  private readonly tickets: LoginTickets;

  constructor(host: DashboardSocketHost) {
    this.host = host;
    this.tickets = new LoginTickets(host);
    // Their timers would keep the process alive.
    const endAll = () => this.tickets.endAll();
    host.stopped.then(endAll, endAll);
    this.path = joinPath(`/${host.options.httpBasePath}`, 'ui/socket');
  }

  takes(path: string): boolean {
    return this.host.options.dashboard && path === this.path;
  }

  onUpgrade(
    request: HttpRequestHead,
    stream: Stream,
    tls: TlsDescription | undefined,
    closed: Promise<void>,
  ): void {
    guardStranger(this.host.faults, stream);
    guardStream(stream, () => this.answer(request, stream, tls, closed));
  }

  private answer(
    request: HttpRequestHead,
    stream: Stream,
    tls: TlsDescription | undefined,
    closed: Promise<void>,
  ): void {
    const { host } = this;
    const upgraded = this.validate(request, tls !== undefined);
    if ('reason' in upgraded) {
      this.refuse(stream, upgraded);
      return;
    }
    const offered = request.headers.get('Sec-Websocket-Protocol')?.join() ?? '';
    const prepare = this.useTickets(offered, originOf(request), closed);
    const outcome = prepare === undefined ? ticketOutcomes.ended : ticketOutcomes.accepted;
    const chosen = offered.includes(outcome) ? `Sec-WebSocket-Protocol: ${outcome}\r\n` : '';
    send(stream, `${upgraded.answer.slice(0, -2)}${chosen}\r\n`);
    if (prepare === undefined) stream.end();
    else
      acceptUpgraded(
        host,
        host.scheduler,
        stream,
        upgraded,
        tls && { ...tls, first: false },
        prepare,
      );
  }

  /** Returns what the connection needs. Undefined: the login has ended, and must not go on as that of a guest. */
  private useTickets(
    offered: string,
    origin: string,
    closed: Promise<void>,
  ): ((connection: Connection) => void) | undefined {
    const { tickets } = this;
    const [kept] = offeredTickets('keep', offered);
    const [shown, ended] = [offeredTickets('resume', offered), offeredTickets('end', offered)];
    for (const id of ended) tickets.end(id);
    if (ended.length > 0) return undefined;
    const resumed = shown.map((id) => tickets.redeem(id, origin)).find(Boolean);
    if (shown.length > 0 && resumed === undefined) return undefined;
    return (connection) => {
      if (resumed !== undefined) connection.cookies = defaultsFor(connection, resumed);
      if (kept !== undefined) void closed.then(tickets.keep(kept, origin, connection, resumed));
    };
  }

  private validate(request: HttpRequestHead, secure: boolean): Upgraded | Refusal {
    const page = { host: request.host, origin: originOf(request), secure };
    const foreign = foreignPageProblem(page, this.host.options.dashboardHosts);
    if (foreign !== undefined) return { status: 403, reason: foreign };
    if (!this.host.ready) return { status: 503, reason: 'the server is not ready' };
    return judgeUpgrade(request, { ...rules, ownHosts: this.host.options.dashboardHosts }, secure);
  }

  private refuse(stream: Stream, { status, reason }: Refusal): void {
    const from = joinHostPort(stream.remoteAddress, stream.remotePort);
    // By the status, since a stranger can vary the reason at will.
    if (this.host.mayLog(`dashboard login ${status}`)) {
      this.host.logger.warn(`${from} - dashboard login refused: ${reason}`);
    }
    send(
      stream,
      `HTTP/1.1 ${status} ${statusTexts[status]}\r\nContent-Length: 0\r\nConnection: close\r\n\r\n`,
    );
    stream.end();
  }
}

const originOf = ({ headers }: HttpRequestHead): string => headers.get('Origin')?.[0] ?? '';

function send(stream: Stream, text: string): void {
  stream.write(Buffer.from(text, 'latin1'), 0, text.length);
}
