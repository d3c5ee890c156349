/**
 * Answers a request: decodes its options, asks whether this server is meant, has the document made
 * and wraps it as `{"server":…,"data":…}` or `{"server":…,"error":{"code":…,"description":…}}`.
 * A request without reply does nothing at all.
 */

import { FewAtATime } from '../base/few-at-a-time.ts';
import { decodeGoStruct, GoDecodeError, GoRecord } from '../base/go-json-decode.ts';
import type { GoShape } from '../base/go-struct-decode.ts';
import { jsonBody } from '../base/json-pieces.ts';
import { whenThere, workTurns } from '../platform/work-turns.ts';
import {
  acceptedEncoding,
  type ContentEncoding,
  encodeContent,
  encodingHeader,
} from './content-encoding.ts';
import type { EventPublisher } from './event-publisher.ts';
import { noAnswer, RefusedDocument } from './events-host.ts';
import { isForUs } from './request-filter.ts';

export interface Request {
  /** Wire subject. */
  readonly subject: string;
  readonly reply: string;
  readonly header: Buffer | undefined;
  readonly payload: Buffer;
}

/** Members of an answer beside `server`; undefined ones are left out. */
interface Answer {
  readonly data?: object | null | undefined;
  readonly error?: { readonly code: number; readonly description: string };
}

/** Undefined: an answer without data. Throws RefusedDocument. */
export type BuildData = (options: GoRecord) => object | undefined | typeof noAnswer;

/** Options are small; what is longer is not looked at. */
const requestBytesMax = 64 * 1024;
/** Answers of megabytes that are made at a time. */
const longAtOnce = 2;
const partLength = 256 * 1024;

export class Responder {
  private readonly publisher: EventPublisher;
  private readonly long = new FewAtATime(longAtOnce);

  constructor(publisher: EventPublisher) {
    this.publisher = publisher;
  }

  answer(request: Request, struct: GoShape, build: BuildData): void {
    const options = this.options(request, struct);
    if (options === undefined) return;
    try {
      const data = build(options);
      if (data !== noAnswer) void whenThere(data, (data) => this.send(request, { data }));
    } catch (error) {
      if (!(error instanceof RefusedDocument)) throw error;
      // Go has a typed null here, which prints.
      this.send(request, { data: null, error: { code: 500, description: error.message } });
    }
  }

  /** A command: its answer says only whether it was done. `run` may take a while. */
  async perform(request: Request, struct: GoShape, run: () => void | Promise<void>): Promise<void> {
    if (this.options(request, struct) === undefined) return;
    try {
      await run();
      this.send(request, {});
    } catch (error) {
      this.send(request, { error: { code: 500, description: (error as Error).message } });
    }
  }

  /** Undefined when there is nothing to answer any more. */
  options(request: Request, struct: GoShape): GoRecord | undefined {
    const { reply, payload } = request;
    if (reply === '') return undefined;
    if (payload.length === 0) return new GoRecord();
    if (payload.length > requestBytesMax) {
      const description = `request is larger than ${requestBytesMax} bytes`;
      this.send(request, { error: { code: 400, description } });
      return undefined;
    }
    try {
      const options = decodeGoStruct(payload, struct);
      return isForUs(options, this.publisher.host) ? options : undefined;
    } catch (error) {
      if (!(error instanceof GoDecodeError)) throw error;
      this.send(request, { error: { code: 400, description: error.message } });
      return undefined;
    }
  }

  private send(request: Request, { data, error }: Answer): void {
    const server = this.publisher.nextServerBlock();
    const body = jsonBody({ server, data, error });
    const encoding = error === undefined ? acceptedEncoding(request.header) : undefined;
    if (typeof body === 'string') this.publish(request, [encodePart(body, encoding)], encoding);
    else void this.long.run(() => this.sendPieces(request, body, encoding));
  }

  /** What is long is made, and packed, in pieces, and comes later than other answers. */
  private async sendPieces(
    request: Request,
    body: Iterable<string>,
    encoding: ContentEncoding | undefined,
  ): Promise<void> {
    const { scheduler, logger } = this.publisher.host;
    const parts: Buffer[] = [];
    let text = '';
    try {
      for (const piece of body) {
        text += piece;
        if (text.length > partLength) {
          parts.push(encodePart(text, encoding));
          text = '';
        }
        await workTurns(scheduler).next();
      }
    } catch (error) {
      logger.error(`The response to "${request.subject}" failed: ${(error as Error).message}`);
      return;
    }
    this.publish(request, [...parts, encodePart(text, encoding)], encoding);
  }

  private publish(
    { reply }: Request,
    parts: readonly Buffer[],
    encoding: ContentEncoding | undefined,
  ): void {
    const header = encoding === undefined ? undefined : encodingHeader(encoding);
    this.publisher.publishBytes(reply, Buffer.concat(parts), header);
  }
}

/** Parts that were packed by themselves are one stream, one behind the other. */
function encodePart(text: string, encoding: ContentEncoding | undefined): Buffer {
  const bytes = Buffer.from(text, 'utf8');
  return encoding === undefined ? bytes : encodeContent(bytes, encoding);
}
