/**
 * Why a connection is dialled again when it breaks: because `routes` names the server, or because another server told
 * of it. If one of two connections to a server is closed, its reason moves to the other one.
 */
import type { OptionUrl } from '../../options/types.ts';
import type { Route } from './route.ts';

/** `route` has a reason to connect from now on. A configured URL is worth more than one that was learned. */
export function inherit(
  matched: Route | undefined,
  url: OptionUrl | undefined,
  explicit: boolean,
): void {
  if (matched === undefined) return;
  if (!matched.solicited || (explicit && !matched.explicit)) matched.url = url;
  matched.solicited = true;
  matched.explicit ||= explicit;
}

/** All connections of a pool are to be dialled again, or none. */
export function shareReason(matched: Route, others: readonly Route[]): void {
  for (const other of others) inherit(other, matched.url, matched.explicit);
}

export function adoptReason(matched: Route, others: readonly Route[]): void {
  const dialled = others.find(({ solicited, url }) => solicited && url !== undefined);
  if (dialled !== undefined) inherit(matched, dialled.url, dialled.explicit);
}

/** `route` is one too many beside `other`. */
export function giveWay(matched: Route, other: Route | undefined, isFinal: boolean): void {
  if (isFinal) matched.final = true;
  if (other === undefined) return;
  if (matched.solicited) inherit(other, matched.url, matched.explicit);
  else other.explicit ||= matched.explicit;
  // The other side may have closed the other one for this one.
  other.retry = true;
}
