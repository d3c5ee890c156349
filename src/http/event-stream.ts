/** A response of server-sent events. A reader that falls too far behind is closed as a slow consumer. */
import type { Timer } from '../platform/clock.ts';
import type { Call } from './call.ts';
import type { HttpError } from './http-error.ts';

export const keepAliveMs = 15_000;
export const eventHeaders = [
  'Content-Type',
  'text/event-stream; charset=utf-8',
  'X-Accel-Buffering',
  'no',
];
/** Tells `EventSource` how many milliseconds to wait before it reconnects. */
export const retryField = 'retry: 1000\n';

export const closedEvent = (error: HttpError): string => `event: closed\ndata: ${error.body}\n\n`;

/**
 * The npm package `eventsource` ignores an id without data. Like a browser, it passes an event only to the listeners of its name, so an
 * empty event does no harm there. Other libraries and scripts would take it for a message.
 */
function isFetchEventSource({ exchange: { headers } }: Call): boolean {
  return headers.accept === 'text/event-stream' && headers['sec-fetch-mode'] !== undefined;
}

export class EventStream {
  private readonly call: Call;
  /** The text that follows an id that belongs to no message. */
  private readonly idTail: string;
  private timer: Timer;
  private isBehind = false;

  /** `position` is where a reader resumes if it reconnects before the first message. */
  constructor(call: Call, position?: string) {
    this.call = call;
    this.idTail = isFetchEventSource(call) ? 'event: position\ndata:\n' : '';
    call.eventStreams.add(call.exchange);
    call.exchange.begin(200, [...call.headers, ...eventHeaders]);
    call.exchange.write(`${retryField}${this.resumeFields(position)}\n`);
    this.timer = this.keepAlive();
  }

  private resumeFields(position: string | undefined): string {
    return position === undefined ? '' : idField(position) + this.idTail;
  }

  /** Proxies close a connection on which nothing is sent. */
  private keepAlive(): Timer {
    return this.call.client.connection.after(keepAliveMs, () => {
      this.call.exchange.write(': keep-alive\n\n');
      this.timer = this.keepAlive();
    });
  }

  /**
   * It may be called in the middle of a delivery. The id of the event is the sequence. The position follows as an id of its own,
   * which a page does not see, but which `EventSource` sends when it reconnects.
   */
  send(json: string, sequence?: number, position?: string): void {
    const { exchange, client } = this.call;
    if (exchange.isOver) return;
    if (exchange.pendingBytes > client.connection.outbound.maxPending) {
      this.isBehind = true;
      exchange.abort();
      return;
    }
    const resume = position === undefined ? '' : `${this.resumeFields(position)}\n`;
    exchange.write(`event: msg\n${idField(sequence)}data: ${json}\n\n${resume}`);
  }

  /** Call it whatever has ended the stream. The `closed` event follows from the error that the route throws. */
  close(): void {
    const { exchange, client, eventStreams } = this.call;
    this.timer.clear();
    eventStreams.delete(exchange);
    if (!this.isBehind && !exchange.wasTooSlow) return;
    const { connection } = client;
    connection.host.counters.slowConsumers++;
    connection.host.counters.slowByKind[connection.kind]++;
    connection.account.slowConsumers++;
    const limit = this.isBehind ? 'max_pending' : 'write_deadline';
    connection.logNotice(`Slow Consumer Detected: an event stream has exceeded ${limit}`);
  }
}

const idField = (id: number | string | undefined): string =>
  id === undefined ? '' : `id: ${id}\n`;
