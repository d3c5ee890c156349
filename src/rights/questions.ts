/**
 * The server's own requests in one account. They take the way that the user's request would take, so they also reach a nats-server, another
 * domain or an import. No client can publish to their reply subjects, and users with denials or rights receive nothing there.
 */
import type { Account } from '../account/account.ts';
import type { ConnectionHost } from '../connection/connection-host.ts';
import type { Deliverer } from '../deliver/deliver.ts';
import { InternalClient } from '../deliver/internal-client.ts';
import type { Timer } from '../platform/clock.ts';
import type { Subscription } from '../subject/subscription.ts';

export interface Response {
  readonly header: Buffer | undefined;
  readonly payload: Buffer;
}

interface Pending {
  readonly resolve: (response: Response | undefined) => void;
  readonly timer: Timer;
}

/** Less than the five seconds that clients wait. */
export const responseMsMax = 2000;

export class Questions {
  private readonly host: ConnectionHost;
  private readonly deliverer: Deliverer;
  private readonly client: InternalClient;
  private readonly pending = new Map<string, Pending>();
  /** Empty until the first request. */
  private inbox = '';
  private count = 0;

  constructor(host: ConnectionHost, deliverer: Deliverer, account: Account) {
    this.host = host;
    this.deliverer = deliverer;
    this.client = new InternalClient(deliverer, account);
  }

  /** Resolves with undefined if nobody responds in time. */
  ask(subject: string, payload: Buffer, header?: Buffer): Promise<Response | undefined> {
    if (this.inbox === '') {
      this.inbox = `$JSC.R.${this.newToken()}`;
      this.listen(`${this.inbox}.*`);
    }
    return this.send(subject, `${this.inbox}.${++this.count}`, payload, header);
  }

  /** The same for a direct get. Its response is a stored message, which servers send only to the subjects of deliveries. */
  async getDirectly(
    subject: string,
    payload: Buffer,
    header?: Buffer,
  ): Promise<Response | undefined> {
    const sub = this.listen(`$JS.S.${this.newToken()}`);
    const response = await this.send(subject, sub.subject, payload, header);
    this.client.unsubscribe(sub);
    return response;
  }

  private newToken(): string {
    return this.host.random.bytes(12).toString('hex');
  }

  private listen(inbox: string): Subscription {
    return this.client.subscribe(inbox, (subject, _reply, header, payload) =>
      this.end(subject, { header, payload }),
    );
  }

  private send(
    subject: string,
    reply: string,
    payload: Buffer,
    header: Buffer | undefined,
  ): Promise<Response | undefined> {
    return new Promise((resolve) => {
      const timer = this.host.timers.after(responseMsMax, () => this.end(reply, undefined));
      this.pending.set(reply, { resolve, timer });
      const { account } = this.client;
      if (this.deliverer.publish(account, subject, reply, payload, header) === 0)
        this.end(reply, undefined);
    });
  }

  private end(reply: string, response: Response | undefined): void {
    const pending = this.pending.get(reply);
    this.pending.delete(reply);
    pending?.timer.clear();
    pending?.resolve(response);
  }
}
