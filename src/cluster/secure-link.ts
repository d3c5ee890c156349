/** The TLS handshake of a connection to another server, on either side. */
import { isProgramFault } from '../base/program-fault.ts';
import { closeReasons } from '../connection/close-reason.ts';
import type { Connection, TlsState } from '../connection/connection.ts';
import { matchesPinnedCert } from '../connection/pinned-certs.ts';
import type { Stream } from '../platform/network.ts';

export interface Handshake {
  /** As log lines name it: `gateway`, `route`, `leafnode`. */
  readonly type: string;
  readonly side: 'client' | 'server';
  readonly pinnedCerts: readonly string[] | undefined;
  readonly run: () => Promise<{ stream: Stream; state: TlsState }>;
}

/**
 * Puts the secured stream in the place of the connection's. False: it is closed, and the log says why; `onError`
 * sees the reason.
 */
export async function secureLink(
  connection: Connection,
  { type, side, pinnedCerts, run }: Handshake,
  onError: (error: Error) => void = () => {},
): Promise<boolean> {
  // What the handshake does to the stream is none of its business.
  const { handler } = connection.stream;
  connection.logDebug(`Starting TLS ${type} ${side} handshake`);
  try {
    const { stream, state } = await run();
    if (connection.closed) {
      stream.destroy();
      return false;
    }
    stream.handler = handler;
    connection.attach(stream);
    connection.tls = state;
    if (!matchesPinnedCert(connection, pinnedCerts)) throw new Error('certificate not pinned');
    connection.logDebug('TLS handshake complete');
    connection.logDebug(`TLS version ${state.version}, cipher suite ${state.cipherSuite}`);
    return true;
  } catch (error) {
    if (isProgramFault(error)) connection.abort(error);
    onError(error as Error);
    if (connection.closed) return false;
    connection.logError(`TLS ${type} handshake error: ${(error as Error).message}`);
    connection.close(closeReasons.tlsHandshakeError);
    return false;
  }
}
