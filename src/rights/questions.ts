/**
 * The server's own requests in one account. They take the way that the user's request would take, so they also reach a nats-server, another
 * domain or an import. Users with denials or rights receive nothing on their reply subjects.
 */
import type { Account } from '../account/account.ts';
import type { ConnectionHost } from '../connection/connection-host.ts';
import type { Deliverer } from '../deliver/deliver.ts';
import { InternalClient } from '../deliver/internal-client.ts';
import type { Timer } from '../platform/clock.ts';

export interface Response {
  readonly header: Buffer | undefined;
  readonly payload: Buffer;
}

interface Pending {
  readonly resolve: (response: Response | undefined) => void;
  readonly isMore: ((response: Response) => boolean) | undefined;
  timer: Timer;
}

/** No client can publish there, so none can forge what a decision rests on. */
export const factsPrefix = '$JSC.R.';
/** Servers send no stored message to an internal subject. A forged one would tell the user nothing. */
export const directGetPrefix = '_INBOX.tnatsd_check.';

/** Less than the five seconds that clients wait. */
export const responseMsMax = 2000;

const newToken = ({ random }: ConnectionHost): string => random.bytes(12).toString('hex');

export class Questions {
  private readonly host: ConnectionHost;
  private readonly deliverer: Deliverer;
  private readonly client: InternalClient;
  private readonly pending = new Map<string, Pending>();
  private readonly inboxes = new Map<string, string>();

  constructor(host: ConnectionHost, deliverer: Deliverer, account: Account) {
    this.host = host;
    this.deliverer = deliverer;
    this.client = new InternalClient(deliverer, account);
  }

  /** Resolves with undefined if nobody responds in time. While `isMore` is true of a response, it waits for the next one. */
  ask(
    subject: string,
    payload: Buffer,
    header?: Buffer,
    prefix = factsPrefix,
    isMore?: Pending['isMore'],
  ): Promise<Response | undefined> {
    // A leaf node learns the inbox as it learns any interest, and may publish there. It must not be able to guess the rest.
    const reply = `${this.inboxes.getOrInsertComputed(prefix, () => this.listen(prefix))}.${newToken(this.host)}`;
    return new Promise((resolve) => {
      this.pending.set(reply, { resolve, isMore, timer: this.timerFor(reply) });
      const { account } = this.client;
      if (this.deliverer.publish(account, subject, reply, payload, header) === 0)
        this.end(reply, undefined);
    });
  }

  private timerFor(reply: string): Timer {
    return this.host.timers.after(responseMsMax, () => this.end(reply, undefined));
  }

  private listen(prefix: string): string {
    const inbox = prefix + newToken(this.host);
    this.client.subscribe(`${inbox}.*`, (subject, _reply, header, payload) =>
      this.end(subject, { header, payload }),
    );
    return inbox;
  }

  private end(reply: string, response: Response | undefined): void {
    const pending = this.pending.get(reply);
    pending?.timer.clear();
    if (response !== undefined && pending?.isMore?.(response)) pending.timer = this.timerFor(reply);
    else if (this.pending.delete(reply)) pending!.resolve(response);
  }
}
