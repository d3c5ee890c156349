/** Who gets the messages of a consumer: exactly one of the two. */
import type { PullTarget } from './pull-target.ts';
import type { PushTarget } from './push-target.ts';

export interface Target {
  readonly pull: PullTarget | null;
  readonly push: PushTarget | null;
}
