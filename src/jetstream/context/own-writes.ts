/**
 * Messages that a part of this server writes into a stream as a publisher would, and whose responses nobody else may give or
 * see. Their reply subjects begin with a blank. The protocol cannot carry such a subject, and nothing is published there.
 */

export type OnResponse = (body: Buffer) => void;

/** The first byte of their reply subjects. */
export const ownReplyByte = 0x20;

export const isOwnReply = (reply: string): boolean => reply.charCodeAt(0) === ownReplyByte;

export class OwnWrites {
  /** One for each message that the stream has taken and not answered, so its limits bound this. */
  private readonly waiting = new Map<string, OnResponse>();
  private count = 0;

  /** Returns the reply subject. */
  expect(onResponse: OnResponse): string {
    const reply = `${String.fromCharCode(ownReplyByte)}${++this.count}`;
    this.waiting.set(reply, onResponse);
    return reply;
  }

  take(reply: string): OnResponse | undefined {
    const onResponse = this.waiting.get(reply);
    this.waiting.delete(reply);
    return onResponse;
  }

  /** The stream will not answer those that wait. */
  clear(): void {
    this.waiting.clear();
  }
}
