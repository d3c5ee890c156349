/**
 * How long services take, told to whoever listens on the subject that the export names: the message
 * `io.nats.server.metric.v1.service_latency`, published in the exporter's account. Durations are
 * nanoseconds. A requester is shown in detail when its import shares that, a responder always.
 *
 * When the responder is at another server that one tells how long the service took (remote-latency.ts); the
 * measurement is complete when both halves are there, in either order.
 */

import type { Account } from '../account/account.ts';
import type { ServiceImport } from '../account/imports.ts';
import type { ServiceResponse, UnansweredReason } from '../account/service-responses.ts';
import { goJson } from '../base/go-json.ts';
import { timeText } from '../base/go-time.ts';
import { Nuid } from '../base/nuid.ts';
import { type ClientInfo, clientInfoOf } from '../connection/client-info.ts';
import { type Connection, connectionKinds } from '../connection/connection.ts';
import type { Clock, Random } from '../platform/clock.ts';
import { isClosedSubject } from '../subject/find-internal.ts';
import type { Deliverer } from './deliver.ts';
import type { SampledHeader } from './latency-sampling.ts';
import type { ServiceHalf } from './remote-latency.ts';

const metricType = 'io.nats.server.metric.v1.service_latency';

interface Measured {
  readonly status: number;
  readonly description?: string;
  readonly requestor?: ClientInfo | undefined;
  readonly responder?: ClientInfo | undefined;
  readonly header: SampledHeader | undefined;
  readonly startMs: number;
  readonly serviceNs: number;
  readonly systemNs: number;
  readonly totalNs: number;
}

/** What is known of a measurement. */
interface Halves {
  readonly measured?: Measured;
  readonly half?: ServiceHalf;
}

const unanswered: Record<UnansweredReason, { status: number; description: string }> = {
  noDelivery: { status: 503, description: 'Service Unavailable' },
  timeout: { status: 504, description: 'Service Timeout' },
  lostInterest: { status: 408, description: 'Request Timeout' },
};

export class ServiceLatencies {
  private readonly deliverer: Deliverer;
  private readonly clock: Clock;
  private readonly ids: Nuid;

  constructor(deliverer: Deliverer, clock: Clock, random: Random) {
    this.deliverer = deliverer;
    this.clock = clock;
    this.ids = new Nuid(random);
  }

  /** A request without a reply subject, which nobody can answer. */
  reportBadRequest(
    service: ServiceImport,
    requester: Connection | null,
    header: SampledHeader | undefined,
  ): void {
    const subject = service.export?.latency?.subject;
    if (subject === undefined || requester === null) return;
    const requestor = clientInfoOf(requester, service.share);
    this.report(service.account, subject, {
      status: 400,
      description: 'Bad Request',
      requestor,
      header,
      startMs: this.clock.nowMs() - requester.rttMs,
      serviceNs: 0,
      systemNs: 0,
      totalNs: 0,
    });
  }

  /** The reply has come, from `responder`. False: the other half of the measurement is not there yet. */
  reportReply(exporter: Account, response: ServiceResponse, responder: Connection | null): boolean {
    const { tracking } = response;
    const requester = tracking?.requester as Connection | null | undefined;
    if (tracking === undefined || !requester) return true;
    tracking.requester = null;
    const nowMs = this.clock.nowMs();
    const asked = requester.rttMs * 1e6;
    const responded = responder === null ? 0 : responder.rttMs * 1e6;
    const inService = (nowMs - response.sinceMs) * 1e6;
    const systemNs = responded > 0 ? Math.max(0, (this.clock.nowMs() - nowMs) * 1e6) : 0;
    const measured: Measured = {
      status: 200,
      requestor: clientInfoOf(requester, response.share),
      responder: responderInfo(responder),
      header: tracking.header,
      startMs: response.sinceMs - requester.rttMs,
      serviceNs: Math.max(0, inService - responded),
      systemNs,
      totalNs: asked + inService + systemNs,
    };
    if (responder?.link) return this.join(response, { measured });
    this.report(exporter, tracking.subject, measured);
    return true;
  }

  /** The server of a responder tells its half. */
  processHalf(exporter: Account, half: ServiceHalf): void {
    const response = exporter.responses.find(half.request);
    if (response?.tracking === undefined) return;
    if (this.join(response, { half })) response.owner.remove(response);
  }

  /** Reports when both halves are there. */
  private join(response: ServiceResponse, now: Halves): boolean {
    const { measured, half }: Halves = { ...(response.half as Halves | null), ...now };
    if (measured === undefined || half === undefined) {
      response.half = now;
      return false;
    }
    const { responder, serviceNs } = half;
    const systemNs = measured.serviceNs - serviceNs - (responder?.rtt ?? 0);
    this.report(response.exporter, response.tracking!.subject, {
      ...measured,
      responder,
      serviceNs: Math.max(0, serviceNs),
      systemNs: Math.max(0, systemNs),
    });
    return true;
  }

  /** Nobody answered, or nobody waits any more. */
  reportUnanswered(response: ServiceResponse, reason: UnansweredReason): void {
    const { tracking } = response;
    const requester = tracking?.requester as Connection | null | undefined;
    if (tracking === undefined || !requester) return;
    tracking.requester = null;
    this.report(response.exporter, tracking.subject, {
      ...unanswered[reason],
      requestor: clientInfoOf(requester, response.share),
      header: tracking.header,
      startMs: response.sinceMs - requester.rttMs,
      serviceNs: 0,
      systemNs: 0,
      totalNs: 0,
    });
  }

  private report(account: Account, subject: string, measured: Measured): void {
    const { status, description, requestor, responder, header, startMs } = measured;
    const text = goJson({
      type: metricType,
      id: this.ids.next(),
      timestamp: timeText(this.clock.nowMs()),
      status,
      description,
      requestor,
      responder,
      header: header === undefined || header.size === 0 ? undefined : header,
      start: timeText(startMs),
      service: Math.round(measured.serviceNs),
      system: Math.round(measured.systemNs),
      total: Math.round(measured.totalNs),
    });
    this.deliverer.afterwards(() => {
      if (!isClosedSubject(subject))
        this.deliverer.publish(account, subject, '', Buffer.from(text));
    });
  }
}

function responderInfo(responder: Connection | null): ClientInfo | undefined {
  if (responder === null) return undefined;
  const { client, leaf } = connectionKinds;
  if (responder.kind !== client && responder.kind !== leaf) return undefined;
  return clientInfoOf(responder, true);
}
