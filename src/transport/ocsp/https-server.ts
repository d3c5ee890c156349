/** OCSP for an HTTPS server of Node, which makes its TLS connections itself. */
import type * as tls from 'node:tls';
import { peerProblem } from '../tls/tls-context.ts';
import type { Trust } from '../trust/trust.ts';
import { peerRejection } from './handshake.ts';
import type { BlockOcsp } from './ocsp.ts';

type Serve = (socket: tls.TLSSocket) => void;
type Staple = (error: Error | null, response?: Buffer) => void;

export interface HttpsOcsp {
  readonly of: () => BlockOcsp | undefined;
  /** Whose certificates are good; undefined: nobody is asked for one. */
  readonly trustOf: () => Trust | undefined;
  /** Hears why a client was not served. */
  readonly onRefused: (error: Error) => void;
  /** Hears what was thrown while a client was checked or served. */
  readonly onFault: (error: unknown) => void;
}

/**
 * Staples and verifies as the block of the moment says. A connection is served when its peer has passed. The server must
 * not reject anybody itself.
 */
export function useOcsp(server: tls.Server, { of, trustOf, onRefused, onFault }: HttpsOcsp): void {
  server.on('OCSPRequest', (_certificate: Buffer, _issuer: Buffer, done: Staple) => {
    const stapler = of()?.stapler;
    if (stapler === undefined) return done(null);
    stapler.staple().then((staple) => done(null, staple), done);
  });
  const serving = server.listeners('secureConnection') as Serve[];
  server.removeAllListeners('secureConnection');
  server.on('secureConnection', (socket: tls.TLSSocket) => {
    const serve = (): void => {
      for (const each of serving) each.call(server, socket);
    };
    const refuse = (reason: string): void => {
      socket.destroy();
      onRefused(new Error(`TLS handshake error: ${reason}`));
    };
    const trust = trustOf();
    const problem = trust && peerProblem(socket, trust);
    if (problem !== undefined) return refuse(problem.message);
    const verifier = of()?.verifier;
    if (verifier === undefined) return serve();
    peerRejection(socket, verifier)
      .then((reason) => {
        if (reason === undefined) serve();
        else refuse(reason);
      })
      .catch((error: unknown) => {
        socket.destroy();
        onFault(error);
      });
  });
}
