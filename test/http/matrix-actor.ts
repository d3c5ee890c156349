/** Takes the lines of a NATS client, does the same over HTTP, and writes down what happened as lines of NATS again. */
import type { Performer } from '../auth-matrix/run-matrix.ts';
import { type Api, Events } from './api.ts';

const operation =
  /(H?PUB) (\S+) (?:(\D\S*) )?(?:(\d+) )?(\d+)\r\n|SUB (\S+) (?:(\S+) )?(\d+)\r\n|UNSUB (\d+)\r\n/y;

export class HttpActor implements Performer {
  private readonly api: Api;
  private readonly subscriptions = new Map<string, Events>();
  private work: Promise<void> = Promise.resolve();
  private errors = '';

  constructor(api: Api) {
    this.api = api;
  }

  send(bytes: string): void {
    this.work = this.work.then(() => this.perform(bytes));
  }

  private async perform(bytes: string): Promise<void> {
    for (let at = 0; at < bytes.length;) {
      operation.lastIndex = at;
      const [line, , subject, reply, headerSize = 0, size, filter, queue, sid, unsubscribed] =
        operation.exec(bytes)!;
      at += line.length;
      if (unsubscribed !== undefined) this.unsubscribe(unsubscribed);
      else if (filter !== undefined) await this.subscribe(filter, queue, sid!);
      else {
        const content = bytes.slice(at, at + Number(size));
        at += content.length + 2;
        await this.publish(subject!, reply, content, Number(headerSize));
      }
    }
  }

  private async publish(subject: string, reply = '', content = '', headerSize = 0): Promise<void> {
    const fields = [...content.slice(0, headerSize).matchAll(/^(\S+): (.*)/gm)];
    const headers = Object.fromEntries(fields.map(([, name, value]) => [`NatsH-${name}`, value]));
    const line = `PUT /nats/subjects/${subject}${reply && `?reply=${reply}`}`;
    const { status, text } = await this.api.send(line, content.slice(headerSize), headers);
    if (status !== 204) this.noteError(text);
  }

  private async subscribe(subject: string, queue: string | undefined, sid: string): Promise<void> {
    const query = queue === undefined ? '' : `?queue=${queue}`;
    const response = await this.api.open(
      `GET /nats/subjects/${encodeURIComponent(subject)}${query}`,
    );
    if (response.statusCode === 200) this.subscriptions.set(sid, new Events(response));
    else this.noteError(Buffer.concat(await response.toArray()).toString());
  }

  private unsubscribe(sid: string): void {
    this.subscriptions.get(sid)?.close();
    this.subscriptions.delete(sid);
  }

  private noteError(body: string): void {
    this.errors += `-ERR '${JSON.parse(body).error.description}'\r\n`;
  }

  /** Events that the server wrote earlier have arrived by the time that a new connection has had its response. */
  async flush(): Promise<void> {
    await this.work;
    await this.api.send('OPTIONS /openapi.json');
  }

  fresh(): string {
    const lines = [...this.subscriptions].flatMap(([sid, { messages }]) =>
      messages.map(
        ({ subject, reply }) => `MSG ${subject} ${sid} ${reply ? `${reply} ` : ''}0\r\n\r\n`,
      ),
    );
    return this.errors + lines.join('');
  }

  take(): string {
    const text = this.fresh();
    this.errors = '';
    for (const { messages } of this.subscriptions.values()) messages.length = 0;
    return text;
  }

  lastReply(): string {
    return '';
  }

  until(): Promise<void> {
    return this.flush();
  }

  end(): void {}
}
