/** Connects the official client through a SOCKS 5 proxy. The client has no option for that, so its way of dialing is replaced. */
import type { Socket } from 'node:net';
import {
  type ConnectionOptions,
  type NatsConnection,
  NatsConnectionImpl,
  setTransportFactory,
} from '@nats-io/transport-node';
import { SocksClient, type SocksProxy } from 'socks';
// The package does not export this class. Its version is locked, and it is part of the bundle.
import { NodeTransport } from '../../../node_modules/@nats-io/transport-node/lib/esm/node_transport.js';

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
