/**
 * Whether a nats-server, or an older tnatsd, may get the sessions of an account: they want a consumer for each filter.
 * Servers of the cluster are asked. Those behind gateways and leaf nodes are known by their consumers of `$MQTT_rmsgs`,
 * which every server has that uses these streams.
 */

import { listOf, textOf } from '../../base/foreign-json.ts';
import { isAlone } from '../../options/baseline-options.ts';
import type { OtherServers } from '../other-servers.ts';
import type { JsClient } from './js-client.ts';
import { retainedReaderPrefix, streams } from './names.ts';

const trustedMs = 2000;

export class StateSharers {
  private readonly js: JsClient;
  private readonly others: OtherServers;
  private verdict: Promise<boolean> | undefined;
  private askedMs = 0;

  constructor(js: JsClient, others: OtherServers) {
    this.js = js;
    this.others = others;
  }

  /** Rejects with a JsError. */
  async areAllAlike(): Promise<boolean> {
    const { options, clock } = this.js.host;
    if (isAlone(options)) return true;
    if (this.verdict === undefined || clock.monotonicMs() - this.askedMs > trustedMs) {
      this.askedMs = clock.monotonicMs();
      this.verdict = this.areReadersAlike();
    }
    return (await this.verdict) && (await this.others.areAllAlike());
  }

  private async areReadersAlike(): Promise<boolean> {
    const { consumers } = await this.js.api('CONSUMER.NAMES', streams.retained);
    return listOf(consumers)
      .map(textOf)
      .every((name) => name.startsWith(retainedReaderPrefix) || !name.startsWith(streams.retained));
  }
}
