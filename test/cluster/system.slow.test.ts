import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { startTestServer } from '../../src/testing.ts';
import { knockTwice, oneLeafNode } from './knock.ts';
import { traceToOldServer } from './old-server.ts';
import told from './system-stories.json' with { type: 'json' };
import { config, enter, play, type StoryServer, stories } from './system-stories.ts';

/** Two servers in this process. */
async function startPair(t: TestContext): Promise<(StoryServer & { routePort: number })[]> {
  const servers: (StoryServer & { routePort: number })[] = [];
  let routes = '';
  for (const name of ['n1', 'n2']) {
    const cluster = `cluster { name: C, listen: "127.0.0.1:-1", routes: [${routes}] }`;
    const server = await startTestServer({
      config: `server_name: ${name}\n${cluster}\n${config}`,
    });
    t.after(() => server.close());
    const port = /Listening for route connections on \S+:(\d+)/.exec(server.log.join('\n'))?.[1];
    routes = `"nats-route://127.0.0.1:${port}"`;
    servers.push({
      clientPort: server.port,
      routePort: Number(port),
      stop: () => void server.close(),
    });
  }
  return servers;
}

const untraced =
  'Message delivered but remote does not support message tracing so no trace event generated from there';

test('a message that is only traced does not go to a server that would deliver it', async (t) => {
  const [server] = await startPair(t);
  const told = JSON.stringify(await traceToOldServer(server!.clientPort, server!.routePort));
  assert.match(told, /"error":"Not delivered because remote does not support message tracing"/);
  assert.ok(told.includes(`"error":"${untraced}"`), told);
  assert.doesNotMatch(told, /HMSG A old\.x/);
  assert.match(told, /"HMSG A old\.y \d+ \d+","Nats-Trace-Dest: traces","Nats-Trace-Hop: \d"/);
});

test('an account has no more leaf nodes than it may', async (t) => {
  const server = await startTestServer({
    config: `${oneLeafNode}\nleafnodes { listen: "127.0.0.1:-1" }`,
  });
  t.after(() => server.close());
  const port = /Listening for leafnode connections on \S+:(\d+)/.exec(server.log.join('\n'))?.[1];
  const refusal = "-ERR 'maximum account active connections exceeded'";
  assert.deepEqual(await knockTwice(Number(port)), ['welcome', refusal]);
});

test('two servers tell the stories that two real ones tell', { timeout: 60_000 }, async (t) => {
  const servers = await startPair(t);
  const sys = await enter(servers);
  for (const [name, tell] of Object.entries(stories)) {
    await t.test(name, async () => {
      assert.deepEqual(await play(tell, servers, sys), told[name as keyof typeof told]);
    });
  }
});
