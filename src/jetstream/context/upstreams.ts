/**
 * All mirrors and sources of this server. When a stream is created, those that wait for one of its name, or read from
 * a deleted one of that name, are woken and need not ask again and again.
 */
import type { StreamSource } from '../config/stream-config.ts';

/** In a heartbeat, it says that the origin is leaving the consumer's server (consumer/leaving-origin.ts). */
export const leavingHeader = 'Tnatsd-Leaving';

/** A mirror or a source (sourcing/upstream.ts). */
interface Upstream {
  readonly rules: { readonly kind: string; readonly source: StreamSource };
  readonly stream: Named;
  readonly isOpen: boolean;
  readonly error: object | undefined;
  readonly consumerName: string;
  /** Gives up its consumer, and asks for a new one. */
  retry(): void;
  /** Asks for its consumer now. */
  hurry(): void;
}

interface Named {
  readonly name: string;
  readonly account: { readonly name: string };
}

export class Upstreams {
  private readonly byName = new Map<string, Set<Upstream>>();

  get all(): Upstream[] {
    return [...this.byName.values()].flatMap((known) => [...known]);
  }

  add(upstream: Upstream): void {
    const { name } = upstream.rules.source;
    const known = this.byName.get(name);
    if (known === undefined) this.byName.set(name, new Set([upstream]));
    else known.add(upstream);
  }

  delete(upstream: Upstream): void {
    const { name } = upstream.rules.source;
    const known = this.byName.get(name);
    known?.delete(upstream);
    if (known?.size === 0) this.byName.delete(name);
  }

  /** Called when a stream was created, or created again. An external API may lead to any account. */
  onStream({ name, account }: Named): void {
    for (const upstream of this.byName.get(name) ?? []) {
      const { external } = upstream.rules.source;
      if (external !== undefined || upstream.stream.account === account) upstream.hurry();
    }
  }
}
