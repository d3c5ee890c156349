/** A consumer's info as the API tells it: with the versions in its metadata, and the keys in order. */

import { reported } from '../config/asset-metadata.ts';
import { consumerConfigOf } from '../config/decode-config.ts';
import type { ConsumerContext } from './consumer-context.ts';
import type { ConsumerInfo } from './consumer-info.ts';

export function reportedInfo(consumer: Pick<ConsumerContext, 'config' | 'info'>): ConsumerInfo {
  const info = consumer.info();
  return { ...info, config: consumerConfigOf(reported(consumer.config)) };
}

/** As lists tell it, without the versions. */
export function listedInfo(consumer: Pick<ConsumerContext, 'config' | 'info'>): ConsumerInfo {
  const info = consumer.info();
  return { ...info, config: consumerConfigOf(consumer.config) };
}
