/** A connection whose upgrade to WebSocket was answered becomes a client, an MQTT client or a leaf node. */
import { joinHostPort } from '../../base/go-url.ts';
import type { AnyClient } from '../../client/any-client.ts';
import { type Connection, connectionKinds, type TlsState } from '../../connection/connection.ts';
import type { Faults } from '../../connection/faults.ts';
import { type Accepted, negotiated, type ServerNetwork } from '../../connection/server-network.ts';
import { OwnedWebSocket } from '../../connection/websocket-owner.ts';
import type { Options } from '../../options/types.ts';
import type { Scheduler } from '../../platform/clock.ts';
import type { Logger } from '../../platform/logger.ts';
import type { Stream } from '../../platform/network.ts';
import type { Upgraded } from '../../transport/websocket/upgrade.ts';
import { WebSocketStream } from '../../transport/websocket/websocket-stream.ts';
import type { ClientListener } from './client-listener.ts';
import type { MqttListener } from './mqtt-listener.ts';

/** `compresses`: the WebSocket does it, nobody else needs to. */
type AcceptLeafNode = (
  accepted: Accepted,
  prepare: (connection: Connection) => void,
  compresses: boolean,
) => void;

export interface UpgradedHost {
  readonly options: Options;
  readonly logger: Logger;
  readonly faults: Faults;
  readonly network: ServerNetwork;
  readonly clientListener: ClientListener;
  readonly clientOf: ReadonlyMap<Connection, AnyClient>;
  /** Undefined when no leaf nodes are accepted. */
  readonly acceptLeafNode: AcceptLeafNode | undefined;
  readonly mqtt?: MqttListener | undefined;
}

export function acceptUpgraded(
  host: UpgradedHost,
  scheduler: Scheduler,
  below: Stream,
  upgraded: Upgraded,
  tls: TlsState | undefined,
  onConnection?: (connection: Connection) => void,
): void {
  const { acceptLeafNode } = host;
  const leafNode = upgraded.kind === 'leafnode';
  if (leafNode && acceptLeafNode === undefined) {
    host.logger.error('Not configured to accept leaf node connections');
    below.destroy();
    return;
  }
  const owner = new OwnedWebSocket((connection) =>
    leafNode ? connection.user === undefined : host.clientOf.get(connection)?.awaitingAuth === true,
  );
  const area = host.network.readBuffer;
  const packetEnd = upgraded.kind === 'mqtt' ? host.mqtt?.packetEnd : undefined;
  const settings = { ...upgraded.settings, packetEnd };
  const stream = new WebSocketStream(below, area, scheduler, settings, owner);
  const prepare = (connection: Connection): void => {
    owner.attach(connection);
    connection.tls = tls;
    connection.cookies = upgraded.cookies;
    connection.foreignPage = upgraded.foreignPage;
    connection.label = labelOf(connection, upgraded.forwardedFor);
    onConnection?.(connection);
  };
  const accepted = negotiated(stream, 'a WebSocket is secured before its upgrade');
  if (leafNode) acceptLeafNode?.(accepted, prepare, upgraded.settings.compression);
  else if (upgraded.kind === 'mqtt') host.mqtt?.accept(accepted, prepare);
  else host.clientListener.accept(accepted, 'websocket', prepare);
}

/** `ip:port - wid:n`, or `lid_ws:n` for leaf nodes, behind the address that a proxy gave. */
function labelOf(connection: Connection, forwardedFor: string): string {
  const { id, kind, remoteHost, remotePort } = connection;
  const ofClient = connection.transport === 'mqtt' ? 'mid_ws' : 'wid';
  const name = kind === connectionKinds.leaf ? 'lid_ws' : ofClient;
  const shown = forwardedFor.includes(':') ? `[${forwardedFor}]` : forwardedFor;
  const proxied = shown === '' ? '' : `${shown}/`;
  return `${proxied}${joinHostPort(remoteHost, remotePort)} - ${name}:${id}`;
}
