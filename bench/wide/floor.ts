/**
 * The least that Node can do for a durable publish. It finds the ends of messages, copies them to its followers, and acknowledges each
 * when a majority has synced it. It has no index, no checksum and no election.
 *
 *     node floor.ts --store <folder> [--follower <port>]… [--follows] -a <host> -p <port>
 */
import { constants, openSync, writeFileSync, writev } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

const { values: flags } = parseArgs({
  options: {
    store: { type: 'string', default: '.' },
    follower: { type: 'string', multiple: true, default: [] },
    follows: { type: 'boolean' },
    host: { type: 'string', short: 'a', default: '127.0.0.1' },
    port: { type: 'string', short: 'p' },
  },
});
const fileBytes = 16 << 20;
const info = 'INFO {"version":"2.15.4","headers":true,"max_payload":1048576}\r\n';

/** A file of zeros that is written in a circle, so that no sync has to write a new size. */
class Journal {
  durableBytes = 0;
  onDurable = (): void => {};
  private readonly fd: number;
  private staged: Buffer[] = [];
  private isWriting = false;

  constructor(path: string) {
    writeFileSync(path, Buffer.alloc(fileBytes), { flush: true });
    this.fd = openSync(path, constants.O_WRONLY | constants.O_DSYNC);
  }

  append(bytes: Buffer): void {
    this.staged.push(bytes);
    if (!this.isWriting) this.write();
  }

  private write(): void {
    this.isWriting = true;
    writev(this.fd, this.staged.splice(0), this.durableBytes % (fileBytes / 2), (error, count) => {
      if (error) throw error;
      this.durableBytes += count;
      this.isWriting = false;
      if (this.staged.length > 0) this.write();
      this.onDurable();
    });
  }
}

const journal = new Journal(join(flags.store, 'journal'));

/** A follower tells its leader how many bytes it has synced. */
function follow(leader: Socket): void {
  journal.onDurable = () => leader.write(Buffer.from(Float64Array.of(journal.durableBytes).buffer));
  journal.onDurable();
  leader.on('data', (bytes: Buffer) => journal.append(bytes));
}

const waiting: { client: Socket; head: string; end: number }[] = [];
const unsent: Buffer[] = [];
let takenBytes = 0;
let sequence = 0;

const followers = flags.follower.map((port) => {
  const socket = connect({ host: flags.host, port: Number(port), noDelay: true });
  const follower = { socket, durableBytes: 0 };
  socket.on('error', () => process.exit());
  socket.on('data', (bytes: Buffer) => {
    follower.durableBytes = bytes.readDoubleLE(bytes.length - 8);
    acknowledge();
  });
  return follower;
});

function acknowledge(): void {
  const durable = [journal, ...followers].map(({ durableBytes }) => durableBytes);
  const committed = durable.sort((a, b) => a - b)[followers.length >> 1]!;
  const count = waiting.findLastIndex(({ end }) => end <= committed) + 1;
  for (const [client, due] of Map.groupBy(waiting.splice(0, count), (one) => one.client)) {
    const acks = due.map(({ head }) => {
      const body = `{"stream":"S","seq":${++sequence}}`;
      return `${head} ${body.length}\r\n${body}\r\n`;
    });
    client.write(acks.join(''), 'latin1');
  }
}

function propose(): void {
  const entry = Buffer.concat(unsent.splice(0));
  for (const { socket } of followers) socket.write(entry);
  journal.append(entry);
}

/** A client has one subscription, for all its acknowledgements. */
function serve(client: Socket): void {
  let rest: Buffer = Buffer.alloc(0);
  let sid = '';
  client.write(info);
  client.on('data', (chunk: Buffer) => {
    rest = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
    for (let lineEnd = rest.indexOf(10); lineEnd >= 0; lineEnd = rest.indexOf(10)) {
      const words = rest.toString('latin1', 0, lineEnd - 1).split(' ');
      const isMessage = words[0]!.endsWith('PUB');
      const end = lineEnd + 1 + (isMessage ? Number(words.at(-1)) + 2 : 0);
      if (end > rest.length) return;
      if (words[0] === 'PING') client.write('PONG\r\n');
      else if (words[0] === 'SUB') sid = words.at(-1)!;
      else if (isMessage) {
        takenBytes += end;
        waiting.push({ client, head: `MSG ${words[2]} ${sid}`, end: takenBytes });
        if (unsent.push(rest.subarray(0, end)) === 1) setImmediate(propose);
      }
      rest = rest.subarray(end);
    }
  });
}

journal.onDurable = acknowledge;
createServer({ noDelay: true }, (socket) => {
  // A peer that leaves is of no interest.
  socket.on('error', () => {});
  (flags.follows ? follow : serve)(socket);
}).listen(Number(flags.port), flags.host);
