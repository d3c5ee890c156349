/** Connects the official client through a SOCKS 5 proxy. The client has no option for that, so its way of dialing is replaced. */
import type { Socket } from 'node:net';
import type { ConnectionOptions, NatsConnection } from '@nats-io/transport-node';
import {
  NatsConnectionImpl,
  setTransportFactory,
} from '@nats-io/transport-node/lib/nats-base-client.js';
import { NodeTransport } from '@nats-io/transport-node/lib/node_transport.js';
import { SocksClient, type SocksProxy } from 'socks';

const unbracketed = (host: string): string => host.replace(/^\[|\]$/g, '');

export function parseProxy(address: string): SocksProxy {
  const text = address.includes('://') ? address : `socks5://${address}`;
  if (!/^socks5h?:/.test(text) || !URL.canParse(text))
    throw new Error('"socks_proxy" is invalid: write it as socks5://host:1080');
  const url = new URL(text);
  return {
    type: 5,
    host: unbracketed(url.hostname),
    port: Number(url.port || 1080),
    userId: decodeURIComponent(url.username),
    password: decodeURIComponent(url.password),
  };
}

export function connectThrough(
  proxy: SocksProxy,
  options: ConnectionOptions,
): Promise<NatsConnection> {
  class Transport extends NodeTransport {
    override async dial({ hostname, port }: { hostname: string; port: number }): Promise<Socket> {
      const destination = { host: unbracketed(hostname), port };
      const { socket } = await SocksClient.createConnection({
        proxy,
        command: 'connect',
        destination,
      });
      return socket.setNoDelay();
    }
  }
  setTransportFactory({ factory: () => new Transport() });
  return NatsConnectionImpl.connect(options);
}
