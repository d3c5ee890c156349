/** How monitoring asks other servers in the system account, and answers there what nats-server has no request for. */
import { nameHash } from '../base/name-hash.ts';
import type { InternalClient } from '../deliver/internal-client.ts';
import type { Subscription } from '../subject/subscription.ts';
import { isValidLiteralSubject } from '../subject/validate.ts';
import type { EventPublisher } from './event-publisher.ts';
import { inboxPrefixOf, type ServerInbox } from './server-inbox.ts';

/**
 * With this header, a JSZ request asks tnatsd for its report, and a HEALTHZ request asks it to try its disk first. A server that
 * does not know the header responds with the ordinary document.
 */
export const reportHeaderName = 'Tnatsd-Report';

export interface Question {
  /** Wire subject. */
  readonly subject: string;
  readonly payload: string;
  readonly header?: Buffer | undefined;
}

type OnRequest = (reply: string, payload: Buffer) => void;

export class SystemLine {
  private readonly publisher: EventPublisher;
  private readonly inbox: ServerInbox;
  private readonly served = new Map<string, { onRequest: OnRequest; sub: Subscription }>();
  private client: InternalClient;

  constructor(publisher: EventPublisher, inbox: ServerInbox, client: InternalClient) {
    this.publisher = publisher;
    this.inbox = inbox;
    this.client = client;
  }

  /** The system account is another one now. */
  moveTo(client: InternalClient): void {
    this.client = client;
    for (const [subject, { onRequest }] of this.served) this.serve(subject, onRequest);
  }

  /** Returns what ends the wait for responses. Undefined: nobody listens, or too many questions are open. */
  ask(question: Question, onResponse: (payload: Buffer) => void): (() => void) | undefined {
    const { subject, payload, header } = question;
    if (this.inbox.full || !isValidLiteralSubject(subject)) return undefined;
    if (!this.publisher.hasInterest(subject)) return undefined;
    const reply = this.inbox.begin(onResponse);
    this.client.publish(subject, Buffer.from(payload), header ? { reply, header } : { reply });
    return () => this.inbox.end(reply);
  }

  /** False: no connection leads to the server of this name. Permissions that deny only requests leave its inbox known. */
  leadsTo(server: string): boolean {
    return this.publisher.hasInterest(`${inboxPrefixOf(nameHash(server))}any`);
  }

  serve(subject: string, onRequest: OnRequest): void {
    const sub = this.client.subscribe(subject, (_subject, reply, _header, payload) => {
      if (reply !== '') onRequest(reply, payload);
    });
    this.served.set(subject, { onRequest, sub });
  }

  stopServing(subject: string): void {
    const known = this.served.get(subject);
    if (known !== undefined) this.client.unsubscribe(known.sub);
    this.served.delete(subject);
  }

  respond(reply: string, text: string): void {
    this.publisher.publishBytes(reply, Buffer.from(text));
  }
}
