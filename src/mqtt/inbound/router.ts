/**
 * Hot: publishes an MQTT message in an account: to NATS's subscriptions, and with QoS 1 or 2 a copy to `$MQTT_msgs`.
 * Budget for QoS 0: one copy, no allocation. Guarded by the bench rows of MQTT.
 */

import type { Connection } from '../../connection/connection.ts';
import { isAlone } from '../../options/baseline-options.ts';
import { findInternal, isClosed, isClosedSubject } from '../../subject/find-internal.ts';
import { MatchResult } from '../../subject/match-result.ts';
import type { Channel } from '../channel.ts';
import { publishHeader, storedLines } from '../message/headers.ts';
import type { Message } from '../message/message.ts';
import { msgWriter } from '../message/msg-writer.ts';
import { certificatePrefix, sparkplugKind } from '../message/sparkplug.ts';
import { isClient, type JsClient } from '../stored/js-client.ts';
import { conflicts, JsError } from '../stored/js-error.ts';
import { prefixes } from '../stored/names.ts';
import type { Retained } from '../stored/retained.ts';
import { Span } from '../wire/span.ts';
import { noAckLine } from './device-rights.ts';
import { PendingAck } from './inbound-responses.ts';

const storedPrefix = Span.of(prefixes.messages);

/** Of Sparkplug, a birth is retained under another topic, and only if it does not ask for it. */
export const isRetained = (message: Message): boolean =>
  message.retain !== (sparkplugKind(message.subject) === 'birth');

/** Subscribers on this server can ask the publisher for the retain flag; those on others need it in the header. */
export const showsRetain = ({ v5, host }: Channel): boolean => v5 || !isAlone(host.options);

const mayTryAgain = (error: unknown): boolean =>
  error instanceof JsError && (error.isPassing || conflicts.includes(error.code));

/** `clients` are connections; `others` are streams and imported services. */
export type Audience = 'all' | 'clients' | 'others';

function narrowed(matched: MatchResult, audience: Audience): MatchResult {
  const part = new MatchResult(matched.subject, matched.hash, matched.tokenBucket);
  const isForClients = audience === 'clients';
  for (const sub of matched.plain.subs)
    if (isClient(sub.owner as Connection) === isForClients) part.add(sub);
  if (isForClients) part.groups.push(...matched.groups);
  return part;
}

export class Router {
  private readonly js: JsClient;
  private readonly retained: Retained;
  private readonly onStore: (message: Message) => void;
  private lastMatched: MatchResult | null = null;
  /** By connection, during a SUBSCRIBE. For a sid, returns what ends when its consumer is made. */
  readonly subscribers = new Map<object, (sid: string) => Promise<unknown> | undefined>();

  constructor(js: JsClient, retained: Retained, onStore: (message: Message) => void) {
    this.onStore = onStore;
    this.js = js;
    this.retained = retained;
  }

  /** `withFlag`: the header has the retain flag, which nats-server's has not. Only a server that is alone can tell audiences apart. */
  deliver(
    from: Connection | null,
    message: Message,
    withFlag: boolean,
    audience: Audience = 'all',
  ): void {
    const { account, host } = this.js;
    const { subject, reply, payload } = message;
    // A will or a held message comes out of a stream, in which others than its device may have written it.
    if (isClosed(findInternal(subject.buffer, subject.start, subject.end))) return;
    if (reply !== '' && isClosedSubject(reply)) return;
    const way = from?.waysBack?.find(subject.text(), host.deliverer.nowMs) ?? '';
    const matched =
      audience === 'all' ? this.match(subject) : narrowed(this.match(subject), audience);
    if (way === '' && !host.deliverer.reaches(matched)) return;
    const lines = message.lines + noAckLine(from?.permissions, reply);
    const header = publishHeader(message, lines, withFlag && message.retain);
    msgWriter.begin(subject.length + reply.length + header.length + payload.length);
    const msg = msgWriter.span(subject).endSubject().text(reply).end(header, payload);
    if (way === '') host.deliverer.deliver(from, account, matched, msg);
    else host.deliverer.respond(from, account, msg, way);
  }

  /** Defined if a subscription wants the message, and its consumer is made when the result ends. */
  subscribingTo({ subject }: Message): Promise<unknown> | undefined {
    if (this.subscribers.size === 0) return undefined;
    const { plain, groups } = this.match(subject);
    for (const { subs } of [plain, ...groups.map(({ members }) => members)]) {
      for (const { owner, sid } of subs) {
        const subscribing = this.subscribers.get(owner)?.(sid);
        if (subscribing !== undefined) return subscribing;
      }
    }
    return undefined;
  }

  /** For the consumers of sessions. `lines` are headers that only this copy has. */
  store(message: Message, lines: string, response: PendingAck): void {
    const header = publishHeader(message, lines + storedLines(message), message.retain);
    this.js.store(storedPrefix, message.subject, header, message.payload, response.waiter());
    this.onStore(message);
  }

  /** For a message that `isRetained`. With QoS 0 a failure is only logged, except for a will, which has a `condition`, if only an empty one. */
  retain(message: Message, user: string, response: PendingAck, condition?: string): void {
    const { js } = this;
    const kept = message.retain
      ? message
      : message.copy(certificatePrefix + message.subject.text());
    if (kept !== message && kept.payload.length > 0) js.tell(kept.subject.text(), kept.payload);
    const isPromised = message.qos > 0 || condition !== undefined;
    const onFailure = (error: unknown): void => {
      if (isPromised) throw error;
      js.complain('store retained message')(error);
    };
    response.waitFor(this.retained.store(kept, user, condition).catch(onFailure));
  }

  /** It was permitted and mapped when its connection ended. False: JetStream is not available, and has not stored it. */
  publishWill(from: Connection, will: Message, user: string): Promise<boolean> {
    return PendingAck.awaited((response) => {
      if (isRetained(will)) this.retain(will, user, response, '');
      this.deliver(from, will, true);
      if (will.qos > 0) this.store(will, '', response);
    }).then(
      () => true,
      (error: unknown) => {
        this.js.complain('store a will')(error);
        return !mayTryAgain(error);
      },
    );
  }

  /** Rejects if JetStream is not available, or if the `condition` for retaining it fails. Nobody has got the will then. */
  async publishStoredWill(will: Message, user: string, condition: string): Promise<void> {
    const { js } = this;
    const stored = (begin: (response: PendingAck) => void): Promise<void> =>
      js
        .patiently(() => PendingAck.awaited(begin))
        .catch((error: unknown) => {
          if (mayTryAgain(error)) throw error;
          js.complain('store a will')(error);
        });
    if (isRetained(will)) await stored((response) => this.retain(will, user, response, condition));
    if (will.qos > 0) await stored((response) => this.store(will, '', response));
    this.deliver(null, will, true);
  }

  private match({ buffer, start, end }: Span): MatchResult {
    const last = this.lastMatched;
    if (last !== null && !last.dead && last.matches(buffer, start, end)) return last;
    const matched = this.js.account.sublist.match(buffer, start, end);
    if (!matched.dead) this.lastMatched = matched;
    return matched;
  }
}
