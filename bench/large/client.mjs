// The connection that brings the load, with short forms for what all rows do.
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, headers } from '@nats-io/transport-node';

/** Two batches of this many messages are under way at most. */
const batchSize = 1000;
const pollMs = 20;

function encodeHeaders(fields) {
  if (fields === undefined) return undefined;
  const encoded = headers();
  for (const [name, value] of Object.entries(fields)) encoded.set(name, value);
  return encoded;
}

function unlessError(subject, response) {
  if (response.error) throw new Error(`${subject}: ${response.error.description}`);
  return response;
}

export class Client {
  /** `login` may have `user` and `pass`. */
  static async connect(port, patienceMs, login = {}) {
    const servers = `127.0.0.1:${port}`;
    const options = { servers, reconnect: false, timeout: patienceMs, ...login };
    return new Client(await connect(options), patienceMs);
  }

  constructor(nats, patienceMs) {
    this.nats = nats;
    this.patienceMs = patienceMs;
  }

  /** Resolves with the JSON of the response, also if that is an error. */
  async request(subject, body = '', fields = undefined) {
    const data = typeof body === 'string' ? body : JSON.stringify(body);
    const options = { timeout: this.patienceMs, headers: encodeHeaders(fields) };
    return (await this.nats.request(subject, data, options)).json();
  }

  /** Sends a request of JetStream, and throws if it is refused. */
  async api(subject, body) {
    return unlessError(subject, await this.request(`$JS.API.${subject}`, body));
  }

  addStream(config) {
    return this.api(`STREAM.CREATE.${config.name}`, config);
  }

  updateStream(config) {
    return this.api(`STREAM.UPDATE.${config.name}`, config);
  }

  addConsumer(stream, config) {
    const name = config.name ?? config.durable_name;
    return this.api(`CONSUMER.CREATE.${stream}.${name}`, { stream_name: stream, config });
  }

  async state(stream) {
    return (await this.api(`STREAM.INFO.${stream}`)).state;
  }

  /** Stores `total` messages. `make(n)` gives the subject, the body and perhaps headers of each. */
  async fill(total, make) {
    let earlier;
    for (let first = 0; first < total; first += batchSize) {
      const last = Math.min(total, first + batchSize) - 1;
      for (let n = first; n < last; n++) {
        const [subject, body, fields] = make(n);
        this.nats.publish(subject, body, { headers: encodeHeaders(fields) });
      }
      const stored = this.request(...make(last)).then((ack) => unlessError('publish', ack));
      // It is awaited in the next round, and must not count as unhandled until then.
      stored.catch(() => {});
      await earlier;
      earlier = stored;
    }
    await earlier;
  }

  /** Waits until `look` gives the wanted value, and throws with the last value if it never does. */
  async until(what, look, wanted) {
    for (const endMs = performance.now() + this.patienceMs; ; await sleep(pollMs)) {
      const found = await look();
      if (found === wanted || performance.now() > endMs) return check(what, found, wanted);
    }
  }

  /** Waits until a stream has exactly so many messages. */
  untilHolds(stream, count) {
    const look = async () => (await this.state(stream)).messages;
    return this.until(`messages in ${stream}`, look, count);
  }

  /** Throws unless a stream has exactly so many messages now. */
  async checkHolds(stream, count) {
    check(`messages in ${stream}`, (await this.state(stream)).messages, count);
  }
}

export function check(what, found, wanted) {
  if (found !== wanted) throw new Error(`${what}: expected ${wanted}, found ${found}`);
}
