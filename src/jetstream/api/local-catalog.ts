/** The catalog of a single server: its streams and consumers themselves. A change is answered when it is on disk. */

import { goJson, utf8FromLatin1 } from '../../base/go-json.ts';
import { reportedOfStream, setConsumerLevel } from '../config/asset-metadata.ts';
import { checkStreamConfig } from '../config/check-stream-config.ts';
import type { ConsumerConfig } from '../config/consumer-config.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import { deleteConsumer } from '../consumer/delete-consumer.ts';
import { listedInfo, reportedInfo } from '../consumer/reported-info.ts';
import { Advisories } from '../context/advisories.ts';
import { apiError } from '../errors/error-table.ts';
import { checkNewStreamLimits } from '../local/account-limits.ts';
import { addConsumer, updateConsumer } from '../local/add-consumer.ts';
import { deleteStream } from '../local/delete-stream.ts';
import type { JsAccount } from '../local/js-account.ts';
import { Stream } from '../local/stream.ts';
import { checkStreamCreate, checkStreamUpdate } from '../local/stream-changes.ts';
import { streamInfo } from '../local/stream-info.ts';
import { createStream, updateStream } from '../local/stream-life.ts';
import { identityBlock } from '../stream/stream-identity.ts';
import { advisedClient } from './api-call.ts';
import type { Catalog } from './catalog.ts';
import { checkIdentity, keepUnchangeable, makeSourcingDurable } from './consumer-create.ts';
import { refuseOffline, requestedConsumer } from './consumer-info.ts';
import { beginRestore } from './stream-restore.ts';

export const localCatalog: Catalog = {
  isClustered: false,

  async createStream({ account }, { config, pedantic, namesStorage }) {
    checkNewStreamLimits(account, config, namesStorage);
    const stream = await addStream(account, config, pedantic);
    return { ...streamInfo(stream, reportedOfStream(stream)), domain: undefined, did_create: true };
  },

  async updateStream(call, { config, pedantic }) {
    const stream = call.stream(config.name);
    await updateStream(stream, checkStreamUpdate(stream, config, pedantic));
    new Advisories(call.js, call.account.account).stream('UPDATED', config.name);
    return { ...streamInfo(stream, reportedOfStream(stream)) };
  },

  async deleteStream(call, name) {
    await deleteStream(call.stream(name));
    new Advisories(call.js, call.account.account).stream('DELETED', name);
    return { success: true };
  },

  restoreStream({ account, js, request }, config, state) {
    const session = beginRestore(
      account,
      checkRestore(account, config),
      advisedClient(js, request),
      goJson(state),
    );
    return { deliver_subject: utf8FromLatin1(session.subject) };
  },

  async createConsumer(call, request) {
    const { config, action, pedantic } = request;
    if (config.num_replicas > 1) throw apiError('JSStreamReplicasNotSupported');
    const stream = call.stream(request.stream);
    const name = upgradeSourcing(stream, config, request.name);
    checkIdentity(call, stream.createdNs, config);
    refuseOffline(stream.consumers.offline, config.durable_name ?? name);
    keepUnchangeable(stream.consumers.get(name)?.config, config);
    setConsumerLevel(config);
    const consumer = await addConsumer(stream, { config, action, pedantic });
    if (consumer.closed) throw apiError('JSConsumerCreate', 'consumer closed');
    if (config.direct || config.sourcing) call.responseHeader = identityBlock(stream);
    if (consumer.isPaused) {
      call.afterwards = () => consumer.events.paused(true, consumer.config.pause_until);
    }
    return { ...reportedInfo(consumer) };
  },

  async deleteConsumer(call, stream, name) {
    const consumer = requestedConsumer(call, stream, name);
    await deleteConsumer(call.stream(stream).consumers, consumer);
    return { success: true };
  },

  consumerConfig: (call, stream, name) => requestedConsumer(call, stream, name).config,

  async changeConsumer(call, stream, name, change) {
    const consumer = requestedConsumer(call, stream, name);
    const config = change(consumer.config);
    await updateConsumer(call.stream(stream), consumer, config).catch((error: Error) => {
      throw apiError('JSConsumerStoreFailed', error.message);
    });
    return config;
  },

  streams: ({ account }) =>
    [...account.streams.values()].map((stream) => ({
      name: stream.name,
      config: stream.config,
      describe: () => ({ info: streamInfo(stream, stream.config), isMissing: false }),
    })),

  async consumers(call, stream, forInfos) {
    const { consumers } = forInfos ? await call.caughtUpStream(stream) : call.stream(stream);
    return [
      ...[...consumers.listed()].map((consumer) => ({
        name: consumer.name,
        describe: () => ({ info: listedInfo(consumer), isMissing: false }),
      })),
      ...[...consumers.offline].map(([name, reason]) => ({
        name,
        describe: () => ({ isMissing: true, reason }),
      })),
    ];
  },
};

/** The stream of this configuration: a new one, or the one that is the same. Throws ApiError. */
async function addStream(
  account: JsAccount,
  given: StreamConfig,
  pedantic: boolean,
): Promise<Stream> {
  const config = checkStreamCreate(account, given, pedantic);
  if (config instanceof Stream) return config;
  const stream = await createStream(account, config);
  new Advisories(account.js, account.account).stream('CREATED', stream.name);
  return stream;
}

/** Throws ApiError. */
function checkRestore(account: JsAccount, asked: StreamConfig): StreamConfig {
  const { name } = asked;
  const { streams, offline } = account;
  checkNewStreamLimits(account, checkStreamConfig(asked, account.checkContext()));
  if (streams.has(name) || offline.has(name)) {
    throw apiError('JSStreamNameExistRestoreFailed');
  }
  const config = checkStreamCreate(account, { ...asked, num_replicas: 1 }, false) as StreamConfig;
  return { ...config, num_replicas: Math.max(1, asked.num_replicas) };
}

/**
 * Consumers with which other streams follow this one: on a stream that removes what is acknowledged they become
 * durable and acknowledge; elsewhere each time is another one, though they come with one name. Returns the name.
 */
function upgradeSourcing(stream: Stream, config: ConsumerConfig, name: string): string {
  if (!config.direct || !config.sourcing || config.name === undefined) return name;
  if (stream.config.retention === 'limits') {
    config.name = `${config.name}-${stream.consumers.newName()}`;
    return config.name;
  }
  makeSourcingDurable(config);
  return name;
}
