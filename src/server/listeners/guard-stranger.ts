import { joinHostPort } from '../../base/go-url.ts';
import type { Faults } from '../../connection/faults.ts';
import type { Stream } from '../../platform/network.ts';

/** Until a `Connection` takes the stream over, an exception while it is served destroys it. `forget` drops what else it has. */
export function guardStranger(faults: Faults, stream: Stream, forget?: () => void): void {
  stream.onFault = (error) => {
    faults.contain(error, joinHostPort(stream.remoteAddress, stream.remotePort));
    stream.destroy();
    forget?.();
  };
}
