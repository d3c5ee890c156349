/**
 * CONSUMER.PAUSE.<stream>.<consumer>: `{"pause_until":time}` → whether it is paused now, until when, and for how
 * long. Nothing, no time or a time that is over resumes it.
 */

import { parseRfc3339, rfc3339, zeroTimeText } from '../../base/rfc3339.ts';
import { setConsumerLevel } from '../config/asset-metadata.ts';
import type { ConsumerConfig } from '../config/consumer-config.ts';
import { consumerConfigOf } from '../config/decode-config.ts';
import type { ApiCall, ApiResponse } from './api-call.ts';
import type { ApiHandler } from './api-handler.ts';
import type { ConfigChange } from './catalog.ts';
import { besideOthers } from './consumer-info.ts';
import { shapes } from './request-shapes.ts';

export const consumerPause: ApiHandler = {
  subjects: ['CONSUMER.PAUSE.*.*'],
  type: 'consumer_pause_response',
  alongside: besideOthers,
  whenFailed: { paused: false, pause_until: zeroTimeText },
  before: decodePauseRequest,
  async handle(call, catalog) {
    const pause: ConfigChange = (known) => pausedConfig(call, known);
    const config = await catalog.changeConsumer(call, call.token(2), call.token(3), pause);
    return config && pauseResponse(config, call.js.host.clock.nowNs());
  },
};

/** `known` with the time that the request asks for. */
function pausedConfig(call: ApiCall, known: ConsumerConfig): ConsumerConfig {
  const until = decodePauseRequest(call);
  const config = consumerConfigOf({
    ...known,
    pause_until: until === zeroTimeText ? undefined : until,
  });
  setConsumerLevel(config);
  return config;
}

/** In UTC. */
function decodePauseRequest(call: ApiCall): string {
  const body: { pause_until?: string } = call.hasObject ? call.decode(shapes.consumerPause) : {};
  const ns = parseRfc3339(body.pause_until ?? '');
  return ns === undefined ? zeroTimeText : rfc3339(ns);
}

function pauseResponse(
  { pause_until: until = zeroTimeText }: ConsumerConfig,
  nowNs: bigint,
): ApiResponse {
  const leftNs = (parseRfc3339(until) ?? 0n) - nowNs;
  const paused = leftNs > 0n;
  return { paused, pause_until: until, pause_remaining: paused ? leftNs : undefined };
}
