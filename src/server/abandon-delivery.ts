import type { Deliverer } from '../deliver/deliver.ts';

/**
 * An exception has cut a delivery short. Without this the deliverer would take itself to be in the middle of it for ever: it
 * would never run what waits for its end, and would treat later messages as traced or imported. No delivery may be running.
 */
export function abandonDelivery(deliverer: Deliverer): void {
  deliverer.throughService = false;
  deliverer.returning = false;
  deliverer.trace = null;
  deliverer.source = null;
  // biome-ignore-start lint/complexity/useLiteralKeys: these are private to everything but this repair
  deliverer['depth'] = 0;
  deliverer['uncounted'] = 0;
  deliverer['settle']();
  // biome-ignore-end lint/complexity/useLiteralKeys: see above
}
