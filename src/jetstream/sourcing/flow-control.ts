/**
 * Flow control of mirrors and sources. The origin stops sending after a while until it gets an answer. We answer when
 * its messages are on disk here. If the origin never gets an answer, its heartbeats contain the reply subject: then
 * answers do not reach it, perhaps because an export is missing. This is shown as an error, and a new consumer is
 * created, which may send as much again.
 */
import { Buffer } from 'node:buffer';
import { apiError } from '../errors/error-table.ts';
import type { SourceInflow } from './source-inflow.ts';
import type { Upstream } from './upstream.ts';

/** Heartbeats that name the same reply before it counts as an error. */
const stalledRepliesMax = 3;
/** Whoever writes a heartbeat must not make the server publish elsewhere. */
const replyPrefix = '$JS.FC.';
const stalledError = apiError('JSSourceConsumerFlowControlStalled');

export class FlowControl {
  private readonly upstream: Upstream;
  /** The reply that leaves when everything is durable. */
  private due = '';
  private responded = false;
  private stalled = '';
  private stalledReplies = 0;

  constructor(upstream: Upstream) {
    this.upstream = upstream;
  }

  /** Another consumer. */
  restart(): void {
    this.due = '';
    this.responded = false;
    this.stalled = '';
    this.stalledReplies = 0;
  }

  /** `delivery` and `sequence`: the last message that came, in the numberings of the consumer and of its stream. */
  respond(reply: string, inflow: SourceInflow, delivery: number, sequence: number): void {
    if (this.responded) this.onHeard();
    const lines = `Nats-Last-Consumer: ${delivery}\r\nNats-Last-Stream: ${sequence}\r\n`;
    const header = Buffer.from(`NATS/1.0\r\n${lines}\r\n`, 'latin1');
    this.due = reply;
    inflow.whenDurable(() => {
      if (this.due === reply) this.due = '';
      this.responded = true;
      this.publish(reply, header);
    });
  }

  /** Nothing comes to who is not heard. */
  onMessage(): void {
    if (this.stalled === '') return;
    this.stalled = '';
    this.onHeard();
  }

  /** A heartbeat: the other side waits for this reply; empty: for none. */
  onHeartbeat(reply: string): void {
    if (reply === '') {
      this.stalled = '';
      if (this.responded) this.onHeard();
    } else if (reply !== this.due && reply.startsWith(replyPrefix)) this.onStalled(reply);
  }

  private onStalled(reply: string): void {
    if (reply !== this.stalled) {
      this.stalled = reply;
      this.stalledReplies = 0;
    }
    this.publish(reply);
    if (++this.stalledReplies < stalledRepliesMax) return;
    const { upstream } = this;
    const { account, name } = upstream.stream;
    const { kind, source } = upstream.rules;
    upstream.error = stalledError.body();
    account.js.warnOfLimits(
      `JetStream stream '${account.name} > ${name}' ${kind} '${source.name}' is stalled on flow control, ` +
        'replies are not reaching the consumer',
    );
    upstream.retry();
  }

  /** The error stands until answers arrive, whatever begins anew meanwhile. */
  get isError(): boolean {
    return this.upstream.error?.err_code === stalledError.errCode;
  }

  private onHeard(): void {
    if (this.isError) this.upstream.error = undefined;
  }

  private publish(reply: string, header?: Buffer): void {
    this.upstream.stream.account.publish(reply, Buffer.alloc(0), header);
  }
}
