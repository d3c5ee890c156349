/**
 * A session moves between two tnatsd as it changes connections on one. Before the new server opens it, it asks the one
 * that wrote the record. That closes its connection, publishes or stores the will, ends the session there, and answers
 * with the packet identifiers in flight. If it does not answer in time, the new server goes on without it.
 */

import { FewAtATime } from '../../base/few-at-a-time.ts';
import { countOf, type Json, parseObject, textOf } from '../../base/foreign-json.ts';
import { goJson } from '../../base/go-json.ts';
import { RecentMap } from '../../base/recent-map.ts';
import { within } from '../../platform/waits.ts';
import type { InboundMsg } from '../../wire/inbound-msg.ts';
import { afterDelivery } from '../mqtt-host.ts';
import { decodeInFlight, encodeInFlight } from '../outbound/in-flight-json.ts';
import type { ParkedMessages } from '../outbound/parked-messages.ts';
import { prefixes } from '../stored/names.ts';
import { Span } from '../wire/span.ts';
import { foreignSession } from './ownership.ts';
import type { SessionRecord } from './record.ts';
import type { Sessions } from './sessions.ts';

const patienceMs = 2000;
/** A server that has not answered is not asked for so long. */
const shunnedMs = 5000;
const shunnedMax = 256;
const fetchingMax = 256;

export class Recall {
  private readonly sessions: Sessions;
  private readonly parked: ParkedMessages;
  /** Not the places of the sessions' queues: two servers that wait for each other could take all of those. */
  private readonly fetching = new FewAtATime(fetchingMax);
  /** By the hash of the server. */
  private readonly shunned = new RecentMap<string, true>(shunnedMs, shunnedMax);

  constructor(sessions: Sessions, parked: ParkedMessages) {
    const { js } = sessions.store;
    this.sessions = sessions;
    this.parked = parked;
    js.listen(prefixes.recall + js.host.serverHash, (msg) => this.onRequest(msg));
  }

  /** Resolves when no other server has the session any more, as far as that can be known. Rejects if it must not lose it. */
  async fetch({ id, hash }: SessionRecord, mayReplace: boolean): Promise<void> {
    if (!this.sessions.tenants.has(hash))
      await this.fetching.run(() => this.ask(id, hash, mayReplace));
  }

  private async ask(id: string, hash: string, mayReplace: boolean): Promise<void> {
    const { store } = this.sessions;
    const { host } = store.js;
    const record = await store.peek(hash);
    if (record?.id !== id || !record.mayBeRecalled || record.origin === host.serverHash) return;
    const { origin } = record;
    if (!/^\w{8}$/.test(origin) || this.shunned.get(origin, host.clock.monotonicMs())) return;
    const request = { hash, if_away: !mayReplace || undefined };
    const asking = store.js.ask(prefixes.recall + origin, request).catch((): Json => ({}));
    const response = await within(host.timers, patienceMs, asking);
    if (response === undefined) this.shunned.set(origin, true, host.clock.monotonicMs());
    else if (response.connected === true) throw foreignSession(id);
    else if (countOf(response.sequence) > 0)
      this.parked.park(hash, countOf(response.sequence), decodeInFlight(response));
  }

  /** A request without a hash only asks whether this server is there (lease-watch.ts). */
  private onRequest(msg: InboundMsg): void {
    const reply = msg.reply();
    const { hash, if_away } = parseObject(msg.payload().toString()) ?? {};
    if (/^\$MQTT\.JSA\.\w+\.RC\.\w+$/.test(reply))
      afterDelivery(() => this.giveUp(textOf(hash), reply, if_away === true));
  }

  private giveUp(hash: string, reply: string, onlyIfAway: boolean): void {
    const { sessions } = this;
    const { store } = sessions;
    const tenant = sessions.tenants.get(hash);
    if (onlyIfAway && tenant?.isLeaving === false) {
      store.js.tell(reply, Span.of('{"connected":true}'));
      return;
    }
    if (tenant !== undefined) sessions.giveUp(tenant);
    const respond = async (): Promise<void> => {
      const found = this.parked.remove(hash);
      const response = found && {
        sequence: found.sequence,
        ...encodeInFlight(found.inFlightMessages),
      };
      store.js.tell(reply, Span.of(Buffer.from(goJson(response ?? {}))));
    };
    void (store.isIdle(hash) ? respond() : store.inOrder(hash, respond));
  }
}
