/** Shortens the queue of a consumer on which nobody listens, by taking its deliveries and acknowledging them. */

import { countOf, type Json, objectOf, textOf } from '../../base/foreign-json.ts';
import { AckSubject } from '../../jetstream/consumer/leader/ack-subject.ts';
import { within } from '../../platform/waits.ts';
import { afterDelivery, apiTimeoutMs } from '../mqtt-host.ts';
import { Span } from '../wire/span.ts';
import type { ConsumerConfig, ConsumerRequests } from './consumer-requests.ts';
import type { JsClient } from './js-client.ts';

const ack = new AckSubject();
const nak = Span.of('-NAK');

/** Of a consumer's info. */
export const lengthOf = (info: Json): number =>
  countOf(info.num_pending) + countOf(info.num_ack_pending);

/** Resolves with how many are gone: at most what is above `limit`, and can be done within `js_api_timeout`. */
export async function discardOldest(
  js: JsClient,
  requests: ConsumerRequests,
  named: ConsumerConfig,
  limit: number,
): Promise<number> {
  const info = await requests.info(named);
  if (info === undefined || info.push_bound === true || lengthOf(info) <= limit) return 0;
  const config = { ...named, ...objectOf(info.config) };
  if (countOf(info.num_ack_pending) > 0) {
    if (!(await requests.redirect(config, requests.newInbox()))) return 0;
    await requests.put(config);
  }
  return await take(
    js,
    config,
    countOf(objectOf(info.delivered).consumer_seq),
    lengthOf(info) - limit,
  );
}

/** `delivered`: the number of the last delivery. After a gap somebody else has taken messages, and `excess` is too high. */
async function take(
  js: JsClient,
  config: ConsumerConfig,
  delivered: number,
  excess: number,
): Promise<number> {
  const group = textOf(config.deliver_group);
  const surplus: string[] = [];
  let count = 0;
  let isDone = false;
  let onDone = (): void => {};
  const done = new Promise<void>((resolve) => (onDone = resolve));
  const sub = js.listen(
    config.deliver_subject,
    (msg) => {
      if (!ack.parse(msg.buffer, msg.replyStart, msg.replyEnd)) return;
      const reply = msg.reply();
      isDone ||= count === excess || ack.delivery !== delivered + count + 1;
      if (isDone) surplus.push(reply);
      else {
        count++;
        afterDelivery(() => js.tell(reply));
      }
      if (isDone || count === excess) onDone();
    },
    group,
  );
  await within(js.host.timers, apiTimeoutMs(js.host.options), done);
  js.unlisten(sub);
  // A session gets these again when it is resumed; members of a group would wait for `ack_wait`.
  for (const reply of group === '' ? [] : surplus) js.tell(reply, nak);
  return count;
}
