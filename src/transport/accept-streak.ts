/**
 * Node accepts one connection in each turn of the event loop. So if turn after turn has accepted one, more are waiting
 * in the kernel. This counts those turns.
 */

import { activity } from '../platform/activity.ts';
import { setImmediate } from '../platform/node/real-time.ts';

let hasAccepted = false;
let isWatching = false;

export function noteAccept(): void {
  hasAccepted = true;
  if (!isWatching) setImmediate(onTurnEnd);
  isWatching = true;
}

function onTurnEnd(): void {
  activity.acceptStreak = hasAccepted ? activity.acceptStreak + 1 : 0;
  isWatching = hasAccepted;
  hasAccepted = false;
  if (isWatching) setImmediate(onTurnEnd);
}
