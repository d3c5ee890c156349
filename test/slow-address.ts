import { spawn } from 'node:child_process';
import { once } from 'node:events';
import * as net from 'node:net';
import type { TestContext } from 'node:test';
import { pause } from './patience.ts';
import { stopProcess } from './stop-process.ts';

const source = `
  const { createServer } = require('node:http');
  const server = createServer((request, response) => response.end('slow'));
  server.listen({ port: 0, host: '127.0.0.1', backlog: 1 }, () => console.log(server.address().port));`;

/**
 * A web server on 127.0.0.1 that takes connections a second after they knock: it stands still, its queue is full, and the system knocks
 * again for us. Resolves with its port once it is so; `wake` lets it go on.
 */
export async function slowWebServer(t: TestContext): Promise<{ port: number; wake(): void }> {
  const child = spawn(process.execPath, ['-e', source], { stdio: ['ignore', 'pipe', 'inherit'] });
  const waiting: net.Socket[] = [];
  t.after(() => {
    child.kill('SIGKILL');
    for (const socket of waiting) socket.destroy();
  });
  const [line] = (await once(child.stdout, 'data')) as [Buffer];
  const port = Number(line);
  stopProcess(child);
  for (let connected = true; connected;) {
    const socket = net.connect(port, '127.0.0.1').on('error', () => {});
    waiting.push(socket);
    connected = await Promise.race([
      once(socket, 'connect').then(() => true),
      pause(200).then(() => false),
    ]);
  }
  return { port, wake: () => void child.kill('SIGCONT') };
}
