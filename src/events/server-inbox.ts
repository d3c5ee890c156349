/** Answers to what this server asks the others: one subscription for all of them, as in nats-server. */
import type { InternalClient } from '../deliver/internal-client.ts';
import type { Random } from '../platform/clock.ts';
import { scopes } from '../subject/subscription.ts';

/** Questions that wait for answers. */
export const questionsMax = 1_024;

export const inboxPrefixOf = (serverHash: string): string => `$SYS._INBOX.${serverHash}.`;

export class ServerInbox {
  private readonly random: Random;
  private readonly prefix: string;
  private readonly open = new Map<string, (answer: Buffer) => void>();

  constructor(serverHash: string, random: Random) {
    this.random = random;
    this.prefix = inboxPrefixOf(serverHash);
  }

  get full(): boolean {
    return this.open.size >= questionsMax;
  }

  listen(client: InternalClient): void {
    client.subscribe(
      `${this.prefix}*`,
      (subject, _reply, _header, payload) => this.open.get(subject)?.(payload),
      '',
      scopes.others,
    );
  }

  /** The question is ours: it is not for us to answer. */
  owns(reply: string): boolean {
    return reply.startsWith(this.prefix);
  }

  /** A reply subject, not to be guessed, until `end`. */
  begin(onAnswer: (answer: Buffer) => void): string {
    const reply = this.prefix + this.random.bytes(9).toString('base64url');
    this.open.set(reply, onAnswer);
    return reply;
  }

  end(reply: string): void {
    this.open.delete(reply);
  }
}
