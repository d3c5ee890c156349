/**
 * CONSUMER.RESET.<stream>.<consumer>: `{"seq":n}`, or nothing for its ack floor → where the consumer begins anew, and
 * its info. The consumer itself takes the request, so that one that is not there does not answer.
 */

import { Buffer } from 'node:buffer';
import { goJson } from '../../../base/go-json.ts';
import { GoDecodeError } from '../../../base/go-json-decode.ts';
import { decodeLeniently, field } from '../../../base/go-struct-decode.ts';
import { headerValue } from '../../../deliver/message-header.ts';
import type { Subscription } from '../../../subject/subscription.ts';
import { requiresHigherApiLevel } from '../../context/required-api-level.ts';
import { ApiError } from '../../errors/api-error.ts';
import { apiError } from '../../errors/error-table.ts';
import { LeadershipLost } from '../../errors/leadership-lost.ts';
import { identityBlock, identityHeader } from '../../stream/stream-identity.ts';
import type { ConsumerContext } from '../consumer-context.ts';
import { reportedInfo } from '../reported-info.ts';
import { oldNames } from './subject-names.ts';

type ConsumerView = Pick<
  ConsumerContext,
  'account' | 'stream' | 'name' | 'config' | 'replica' | 'closed' | 'reset' | 'info' | 'subscribe'
>;

const type = 'io.nats.jetstream.api.v1.consumer_reset_response';
/** Changes of the account that wait when another reset is refused. */
const waitingMax = 10_000;
const shape = { name: 'JSApiConsumerResetRequest', fields: [field('seq', 'uint64')] };

export class ResetRequests {
  private readonly consumer: ConsumerView;
  private proposed = 0;
  private sub: Subscription | undefined;

  constructor(consumer: ConsumerView) {
    this.consumer = consumer;
  }

  open(): void {
    const subject = `$JS.API.CONSUMER.RESET.${oldNames(this.consumer)}`;
    this.sub = this.consumer.subscribe(subject, (_subject, reply, header, payload) => {
      if (reply === '') return;
      const asks = header !== undefined && headerValue(header, identityHeader) !== undefined;
      void this.reset(reply, Buffer.from(payload), asks, requiresHigherApiLevel(header));
    });
  }

  close(): void {
    if (this.sub !== undefined) this.consumer.account.client.unsubscribe(this.sub);
    this.sub = undefined;
  }

  /** In its place among the changes of this consumer. A group has its own order, and may lack a quorum for long. */
  private inTurn(sequence: bigint): Promise<bigint> {
    const { account, stream, name, replica } = this.consumer;
    if (account.life.changes.length + this.proposed >= waitingMax)
      throw apiError('JSClusterNotAvail');
    const reset = () => this.consumer.reset(sequence).catch(refuse);
    if (replica === undefined) return account.life.change(`${stream.name} ${name}`, reset);
    this.proposed++;
    return reset().finally(() => this.proposed--);
  }

  private async reset(
    reply: string,
    payload: Buffer,
    asksIdentity: boolean,
    isTooNew: boolean,
  ): Promise<void> {
    const { consumer } = this;
    let members: object;
    let header: Buffer | undefined;
    try {
      if (isTooNew) throw apiError('JSRequiredApiLevel');
      const sequence = await this.inTurn(decodeResetRequest(payload));
      if (consumer.closed) throw apiError('JSConsumerInvalidReset', 'consumer closed');
      members = { ...reportedInfo(consumer), reset_seq: sequence };
      if (asksIdentity) header = identityBlock(consumer.stream);
    } catch (error) {
      if (error instanceof LeadershipLost) return;
      const { message } = error as Error;
      const reported =
        error instanceof ApiError ? error : apiError('JSConsumerInvalidReset', message);
      members = { error: reported.body(), reset_seq: 0 };
    }
    const json = goJson({ type, ...members });
    consumer.account.publish(reply, Buffer.from(json, 'utf8'), header);
  }
}

function refuse(error: Error): never {
  if (error instanceof LeadershipLost) throw error;
  throw apiError('JSConsumerInvalidReset', error.message);
}

function decodeResetRequest(payload: Buffer): bigint {
  if (payload.length === 0) return 0n;
  try {
    const { seq = 0n } = decodeLeniently(payload, shape) as { seq?: bigint };
    return seq;
  } catch (error) {
    if (!(error instanceof GoDecodeError)) throw error;
    throw apiError('JSInvalidJSON', error.message);
  }
}
