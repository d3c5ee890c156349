/**
 * How many replicas the streams of MQTT have: `stream_replicas`, or else as many as JetStream grants, up to three. Only JetStream
 * knows its servers and the account's limits, and it may be in another domain, so it is simply asked. Consumers follow their stream.
 */

import { countOf, type Json, objectOf } from '../../base/foreign-json.ts';
import { goQuote } from '../../base/go-quote.ts';
import { isAlone } from '../../options/baseline-options.ts';
import type { Options } from '../../options/types.ts';
import { type Backoff, nextBackoffMs } from '../../platform/backoff.ts';
import type { Timer } from '../../platform/clock.ts';
import type { JsClient } from './js-client.ts';
import { errorCodes, JsError } from './js-error.ts';
import { streams } from './names.ts';

const tickMs = 2000;
const pausesMs: Backoff = { first: tickMs, most: 600_000 };

/** The numbers to ask for, the best first. */
export function replicaChoices(options: Options): number[] {
  const { streamReplicas } = options.mqtt;
  if (streamReplicas > 0) return [streamReplicas];
  return isAlone(options) ? [1] : [3, 2, 1];
}

const isRefusal = (error: unknown): error is JsError =>
  error instanceof JsError && !error.isPassing;

/** Creates a stream, unless another server has. */
export async function createReplicated(js: JsClient, name: string, config: Json): Promise<void> {
  const choices = replicaChoices(js.host.options);
  for (const num_replicas of choices) {
    try {
      await js.api('STREAM.CREATE', name, { ...config, num_replicas });
      return;
    } catch (error) {
      if (!isRefusal(error)) throw error;
      if (error.code === errorCodes.streamExists) return;
      if (num_replicas === choices.at(-1)) throw error;
    }
  }
}

/** Adds replicas to streams that have too few. It never takes any away. */
export class ReplicaGrowth {
  private readonly js: JsClient;
  private timer: Timer | undefined;
  private pauseMs = 0;
  private dueMs = 0;
  private clusterSize = 0;
  private isBusy = false;

  constructor(js: JsClient) {
    this.js = js;
  }

  /** `fewest`: the replicas of the stream that has the fewest. */
  start(fewest: number): void {
    const { js } = this;
    if (js.closed || isAlone(js.host.options) || fewest >= replicaChoices(js.host.options)[0]!)
      return;
    this.timer ??= js.host.timers.every(tickMs, () => this.onTick());
  }

  close(): void {
    this.timer?.clear();
    this.timer = undefined;
  }

  /** It tries ever more rarely, and begins again when a server joins. */
  private onTick(): void {
    const { js } = this;
    const { clock, clusterSize } = js.host;
    if (this.isBusy) return;
    if (clusterSize > this.clusterSize) this.dueMs = this.pauseMs = 0;
    this.clusterSize = clusterSize;
    if (clock.monotonicMs() < this.dueMs) return;
    this.isBusy = true;
    void this.growAll()
      .catch(js.complain('add replicas to its streams'))
      .then(() => {
        this.isBusy = false;
        this.pauseMs = nextBackoffMs(pausesMs, this.pauseMs);
        this.dueMs = clock.monotonicMs() + this.pauseMs;
      });
  }

  /** It ends only after a round without a change, because another update of a stream may have undone one. */
  private async growAll(): Promise<void> {
    const { js } = this;
    const choices = replicaChoices(js.host.options);
    let isDone = true;
    for (const name of Object.values(streams)) {
      const config = objectOf((await js.api('STREAM.INFO', name)).config);
      const better = choices.filter((count) => count > countOf(config.num_replicas));
      if (better.length === 0) continue;
      isDone = false;
      await this.grow(name, config, better);
    }
    if (isDone) this.close();
  }

  private async grow(name: string, config: Json, choices: number[]): Promise<void> {
    const { js } = this;
    for (const num_replicas of choices) {
      try {
        await js.api('STREAM.UPDATE', name, { ...config, num_replicas });
        js.host.logger.notice(
          `MQTT stream ${goQuote(name)} of account ${goQuote(js.account.name)} now has ${num_replicas} replicas`,
        );
        return;
      } catch (error) {
        if (!isRefusal(error)) throw error;
        // A small cluster is no fault.
        if (js.host.clusterSize >= num_replicas)
          js.complain(`give ${name} ${num_replicas} replicas`)(error);
      }
    }
  }
}
