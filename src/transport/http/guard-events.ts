import type { IncomingMessage, Server } from 'node:http';
import { Duplex } from 'node:stream';

/** Each of them is about one connection. */
const guarded = new Set([
  'request',
  'checkContinue',
  'connect',
  'upgrade',
  'clientError',
  'connection',
  'secureConnection',
]);

/** What a listener of such an event throws destroys that connection, and goes to `onFault`. */
export function guardEvents(server: Server, onFault: (error: unknown) => void): void {
  const emit = server.emit.bind(server) as (event: string, ...args: unknown[]) => boolean;
  server.emit = (event: string, ...args: unknown[]): boolean => {
    if (!guarded.has(event)) return emit(event, ...args);
    try {
      return emit(event, ...args);
    } catch (error) {
      const socket =
        args.find((one) => one instanceof Duplex) ?? (args[0] as IncomingMessage).socket;
      socket.on('error', () => {}).destroy();
      onFault(error);
      return true;
    }
  };
}
