/** Accepts MQTT clients, on their own port and from the WebSocket listener. Loaded by servers that have an `mqtt` port. */

import { formatDuration } from '../../base/duration.ts';
import type { ClientContext } from '../../client/client.ts';
import { closeReasons } from '../../connection/close-reason.ts';
import type { Connection } from '../../connection/connection.ts';
import type { Accepted } from '../../connection/server-network.ts';
import type { MqttNumbers } from '../../monitor/mqtt-metrics.ts';
import type { MqttDropFacts } from '../../monitor/survey/facts.ts';
import { MqttClient } from '../../mqtt/mqtt-client.ts';
import { MqttService } from '../../mqtt/mqtt-service.ts';
import { packetEnd } from '../../mqtt/wire/encode.ts';
import type { Options } from '../../options/types.ts';
import * as lateExplain from '../../rights/explain.ts';
import type { Server } from '../server.ts';
import { listenError } from './listen-error.ts';
import { Negotiations } from './negotiation.ts';

/** So many connections beyond `max_connections` may stay for a moment, to be told why they cannot. */
const surplusMax = 64;

export class MqttListener {
  readonly service: MqttService;
  /** Paho's C client stalls when two packets share a WebSocket frame. */
  readonly packetEnd = packetEnd;
  private readonly server: Server;
  private readonly context: ClientContext;
  private readonly negotiations: Negotiations;

  constructor(server: Server, context: ClientContext) {
    this.server = server;
    this.context = context;
    this.service = new MqttService(
      server,
      (count) => server.clientListener.unauthenticated.onBytes(count),
      ({ name }, stream) => server.jetstream?.current?.accounts.get(name)?.streams.get(stream),
    );
    this.negotiations = new Negotiations(server, {
      sendInfo: () => {},
      start: ({ dialect }) => (dialect as MqttClient).start(),
    });
  }

  /** Opens the port, and sets it in the options. Rejects with nats-server's text when it cannot. */
  async start(): Promise<void> {
    const { options, listeners, logger } = this.server;
    const { mqtt } = options;
    const where = { host: mqtt.host, port: mqtt.port === -1 ? 0 : mqtt.port };
    try {
      mqtt.port = (
        await listeners.listen(
          where,
          options,
          (now) => now.mqtt.tls,
          (accepted) => this.accept(accepted),
        )
      ).port;
    } catch (error) {
      throw listenError('mqtt', options, error);
    }
    logger.notice(
      `Listening for MQTT clients on ${mqtt.tls === undefined ? 'mqtt' : 'tls'}://${mqtt.host}:${mqtt.port}`,
    );
    this.service.start();
  }

  /** `prepareWebSocket` is given for a connection that has come as one; it is secured already. */
  accept(accepted: Accepted, prepareWebSocket?: (connection: Connection) => void): void {
    const { server } = this;
    const { clientListener, clientOf, clients } = server;
    if (server.shuttingDown || server.lameDuck) {
      accepted.stream.destroy();
      return;
    }
    const connection = clientListener.newConnection(accepted, 'mqtt');
    connection.label = connection.label.replace(' cid:', ' mid:');
    prepareWebSocket?.(connection);
    connection.applyLimits();
    const client = new MqttClient(
      this.service,
      connection,
      this.context,
      prepareWebSocket !== undefined,
    );
    clientListener.register(client);
    client.isSurplus = !clientListener.admit(connection);
    const tls = client.overWebSocket ? undefined : server.options.mqtt.tls;
    if (client.isSurplus && clientOf.size - clients.size > surplusMax)
      connection.close(closeReasons.maxConnectionsExceeded);
    else if (tls === undefined) client.start();
    else this.negotiations.begin(connection, accepted, tls, false);
  }

  numbers(): MqttNumbers {
    const sum = (values: number[]): number => values.reduce((a, b) => a + b, 0);
    const clients = [...this.server.clientOf.values()]
      .filter((client) => client instanceof MqttClient)
      .filter(({ session }) => session !== undefined);
    const accounts = [...this.service.accounts.values()];
    return {
      connections: clients.length,
      connections_v5: clients.filter(({ v5 }) => v5).length,
      unacknowledged_messages: sum(
        clients.map(({ session }) => session!.receiver.window.openCount),
      ),
      retained_messages: sum(accounts.map(({ retained }) => retained.index.subjects.size)),
      dropped_messages_total: sum(accounts.map(({ queueLimit }) => queueLimit.droppedCount)),
      oversized_messages_total: sum(accounts.map(({ oversized }) => oversized.count)),
      expired_messages_total: sum(accounts.map(({ expiries }) => expiries.removedCount)),
      takeovers_total: sum(accounts.map(({ sessions }) => sessions.takeoverCount)),
    };
  }

  drops(): MqttDropFacts[] {
    return [...this.service.accounts.values()].flatMap(({ js, oversized, queueLimit, denied }) =>
      Object.entries({
        max_payload: oversized,
        max_queued_messages: queueLimit.drops,
        store: queueLimit.dropsForSpace,
        permissions: denied,
      })
        .filter(([, { count }]) => count > 0)
        .map(([limit, { count, lastMs, who }]) => ({
          account: js.account.name,
          limit,
          count,
          lastMs,
          who,
        })),
    );
  }

  /** The `mqtt` block has changed. */
  logReload(): void {
    const { options, logger } = this.server;
    const { mqtt } = options;
    const values = {
      ack_wait: formatDuration(mqtt.ackWaitNs),
      max_ack_pending: mqtt.maxAckPending,
      stream_replicas: mqtt.streamReplicas,
      consumer_replicas: mqtt.consumerReplicas,
      consumer_memory_storage: mqtt.consumerMemoryStorage,
      consumer_inactive_threshold: formatDuration(mqtt.consumerInactiveThresholdNs),
    };
    for (const [name, value] of Object.entries(values))
      logger.notice(`Reloaded: MQTT ${name} = ${value}`);
  }

  /** Removes the retained messages of users who are gone, or may not publish them now. Only a list of users tells. */
  recheckRetained(old: Options): void {
    const { authenticator } = this.context;
    const listed = new Set(old.users.map(({ username }) => username));
    if (listed.size === 0) return;
    this.service.recheckRetained((name, subject) => {
      const user = authenticator.user(name);
      if (user === undefined) return !listed.has(name);
      const { permissions } = user;
      if (permissions?.rights === undefined) return permissions?.canPublish(subject) !== false;
      const { verdict } = lateExplain.explainPublish(permissions, subject, Buffer.alloc(0));
      return verdict !== 'refused';
    });
  }

  /** Closes the clients while JetStream can still store their wills. */
  async stop(): Promise<void> {
    for (const connection of [...this.server.clientOf.keys()]) {
      if (connection.dialect instanceof MqttClient) connection.close(closeReasons.serverShutdown);
    }
    await this.service.stop();
  }
}
