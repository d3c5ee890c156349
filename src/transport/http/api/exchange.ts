/** One HTTP request and its response. The body stays unread until `readBody` is called. */
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import { giveBackMemory } from '../../../base/reused-memory.ts';

/** The parts of its connection that an exchange needs. */
export interface ExchangeSocket<Peer> {
  readonly peer: Peer;
  /** No further request will be served on it. */
  readonly isClosing: boolean;
  release(): void;
  onBodyWanted(): void;
  /** The body is not complete, but the server is too busy to read on, so the peer has no deadline. */
  onBodyPaused(): void;
  onBodyRead(): void;
  onStatus(status: number): void;
  onFinished(): void;
  destroy(): void;
}

/** Names and values in turns. They must be valid in HTTP. */
export type HeaderList = readonly string[];

const noBody = Buffer.alloc(0);

export class Exchange<Peer> {
  readonly method: string;
  /** Path and query as they were sent. */
  readonly target: string;
  /** The response is complete, or the peer has left. */
  isOver = false;
  /** The write deadline has passed. */
  wasTooSlow = false;
  /** A write may take this long, even if the server's deadline is shorter. */
  writeMsMin = 0;
  private readonly socket: ExchangeSocket<Peer>;
  private readonly request: IncomingMessage;
  private readonly response: ServerResponse;
  private readonly goneListeners: (() => void)[] = [];

  constructor(socket: ExchangeSocket<Peer>, request: IncomingMessage, response: ServerResponse) {
    this.socket = socket;
    this.request = request;
    this.response = response;
    this.method = request.method ?? '';
    this.target = request.url ?? '';
  }

  get peer(): Peer {
    return this.socket.peer;
  }

  get headers(): IncomingHttpHeaders {
    return this.request.headers;
  }

  /** In the order and the case in which they were sent. */
  get rawHeaders(): HeaderList {
    return this.request.rawHeaders;
  }

  get hasBegun(): boolean {
    return this.response.headersSent;
  }

  /** Bytes of the response that the peer has not taken yet. */
  get pendingBytes(): number {
    return this.response.writableLength;
  }

  /** Calls `listener` if the connection ends before the response does. Returns a function that cancels this. */
  onGone(listener: () => void): () => void {
    const { goneListeners } = this;
    goneListeners.push(listener);
    return () => {
      const at = goneListeners.indexOf(listener);
      if (at >= 0) goneListeners.splice(at, 1);
    };
  }

  /** Called by the connection when it has ended. */
  abandon(): void {
    if (this.isOver) return;
    this.isOver = true;
    for (const listener of this.goneListeners.splice(0)) listener();
  }

  /** The caller has logged in, so its bytes no longer count for the limit on strangers. */
  trust(): void {
    this.socket.release();
  }

  private get hasBody(): boolean {
    const { 'content-length': length = '0', 'transfer-encoding': encoding } = this.headers;
    return encoding !== undefined || length !== '0';
  }

  readBody(bytesMax: number): Buffer | 'tooLarge' | Promise<Buffer | 'tooLarge' | 'gone'> {
    const { request } = this;
    if (!this.hasBody) return noBody;
    if (Number(this.headers['content-length'] ?? 0) > bytesMax) return 'tooLarge';
    if (!request.complete) return this.awaitBody(bytesMax);
    const body = (request.read() as Buffer | null) ?? noBody;
    // Node returns one chunk at a time.
    if (request.readableLength === 0) return body.length > bytesMax ? 'tooLarge' : body;
    request.unshift(body);
    return this.awaitBody(bytesMax);
  }

  private async awaitBody(bytesMax: number): Promise<Buffer | 'tooLarge' | 'gone'> {
    if (this.isOver) return 'gone';
    const { request, socket } = this;
    socket.onBodyWanted();
    if (this.headers.expect !== undefined) this.response.writeContinue();
    const chunks: Buffer[] = [];
    let size = 0;
    const outcome = await new Promise<'complete' | 'tooLarge' | 'gone'>((resolve) => {
      this.onGone(() => resolve('gone'));
      request.on('end', () => resolve('complete'));
      request.on('data', (chunk: Buffer) => {
        size += chunk.length;
        if (size > bytesMax) resolve('tooLarge');
        // A body in tiny chunks would otherwise take many times its size.
        else if (chunks.push(chunk) % 1024 === 0) chunks.push(Buffer.concat(chunks.splice(-1023)));
      });
    });
    socket.onBodyRead();
    return outcome === 'complete' ? Buffer.concat(chunks.splice(0), size) : outcome;
  }

  /** The body, of any length, read no faster than the pieces are taken. If it was cut off, `isOver` is true afterwards. */
  async *bodyPieces(): AsyncGenerator<Buffer> {
    const { request, socket } = this;
    if (this.isOver) return;
    if (this.headers.expect !== undefined) this.response.writeContinue();
    let wake = (): void => {};
    const onChange = (): void => wake();
    const stopWatching = this.onGone(onChange);
    request.on('readable', onChange);
    try {
      while (!this.isOver) {
        socket.onBodyPaused();
        const piece = request.read() as Buffer | null;
        if (piece !== null) yield piece;
        else if (request.complete) return;
        else {
          socket.onBodyWanted();
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
        }
      }
    } finally {
      request.off('readable', onChange);
      stopWatching();
      socket.onBodyRead();
    }
  }

  respond(status: number, headers: HeaderList, body?: Buffer | string): void {
    const length = body === undefined ? [] : ['Content-Length', String(Buffer.byteLength(body))];
    this.begin(status, [...headers, ...length]);
    // With a string as its body, Node would encode the headers as UTF-8 too.
    this.end(typeof body === 'string' ? Buffer.from(body) : body);
  }

  /** Begins a response whose length is not known. */
  begin(status: number, headers: HeaderList): void {
    if (this.isOver) return;
    // The connection is closed instead of reading a body that nobody wants.
    if (this.socket.isClosing || (this.hasBody && !this.request.complete))
      this.response.shouldKeepAlive = false;
    this.socket.onStatus(status);
    this.response.writeHead(status, headers as string[]);
  }

  write(part: Buffer | string): void {
    if (!this.isOver) this.response.write(part);
  }

  /** The caller must not use `part` any more. Its memory is used again when the peer has taken it. */
  writeAndGiveBack(part: Buffer): void {
    if (this.isOver) return;
    this.response.write(part, (error) => {
      if (!error) giveBackMemory(part);
    });
  }

  /** Resolves when the peer has taken most of what was written, or has left. */
  drained(): Promise<void> {
    if (this.isOver || !this.response.writableNeedDrain) return Promise.resolve();
    return new Promise((resolve) => {
      const cancel = this.onGone(resolve);
      this.response.once('drain', () => {
        cancel();
        resolve();
      });
    });
  }

  /** The memory of `last` is given back, as with `writeAndGiveBack`. */
  end(last?: Buffer | string): void {
    if (this.isOver) return;
    this.isOver = true;
    this.response.end(last, () => {
      if (typeof last === 'object') giveBackMemory(last);
      this.socket.onFinished();
    });
  }

  /** Closes the connection without sending what is left. */
  abort(): void {
    this.socket.destroy();
  }
}
