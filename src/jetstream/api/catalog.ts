/**
 * Which streams and consumers there are. A single server keeps that itself (local-catalog.ts); in a cluster the meta group
 * does (meta/assign/meta-catalog.ts). The handlers that create, update, delete and list read and validate their request, and
 * leave the rest to this. All methods throw ApiError. Without a result, the server that makes the change answers.
 */

import type { GoStructValue } from '../../base/go-struct-decode.ts';
import type { ConsumerConfig } from '../config/consumer-config.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import type { ConsumerRequest } from '../local/add-consumer.ts';
import type { ApiCall, Handled } from './api-call.ts';

export interface Catalog {
  /** nats-server words some lists differently in a cluster. */
  readonly isClustered: boolean;
  createStream(call: ApiCall, request: StreamRequest): Handled;
  updateStream(call: ApiCall, request: StreamRequest): Handled;
  deleteStream(call: ApiCall, name: string): Handled;
  restoreStream(call: ApiCall, config: StreamConfig, state: GoStructValue): Handled;
  createConsumer(call: ApiCall, request: ConsumerCreateRequest): Handled;
  deleteConsumer(call: ApiCall, stream: string, name: string): Handled;
  consumerConfig(call: ApiCall, stream: string, name: string): ConsumerConfig;
  /** Resolves with the new configuration when it holds; with undefined when that is not known in time. */
  changeConsumer(
    call: ApiCall,
    stream: string,
    name: string,
    change: ConfigChange,
  ): Promise<ConsumerConfig | undefined>;
  /** In any order. */
  streams(call: ApiCall): ListedStream[];
  /** In any order. `forInfos`: they will be described. */
  consumers(call: ApiCall, stream: string, forInfos: boolean): Listed[] | Promise<Listed[]>;
}

export interface StreamRequest {
  readonly config: StreamConfig;
  readonly pedantic: boolean;
  /** `storage` is the request's, and no default. */
  readonly namesStorage: boolean;
}

export interface ConsumerCreateRequest extends ConsumerRequest {
  readonly stream: string;
  /** Empty: the server names it. */
  readonly name: string;
}

export type ConfigChange = (known: ConsumerConfig) => ConsumerConfig;

export interface Listed {
  readonly name: string;
  describe(): Description | Promise<Description>;
}

export interface ListedStream extends Listed {
  readonly config: StreamConfig;
}

export interface Description {
  readonly info?: object;
  /** Nobody could tell its state. */
  readonly isMissing: boolean;
  /** Why it is offline. */
  readonly reason?: string;
}
