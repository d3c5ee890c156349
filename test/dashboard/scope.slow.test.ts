/** Who sees how much of a cluster, and its findings as a document, as metrics and in the terminal. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dashboardSubject } from '../../src/monitor/dashboard/documents.ts';
import { openRequestsMax } from '../../src/monitor/dashboard/system-requests.ts';
import { seriesPerKindMax } from '../../src/monitor/findings/findings-metrics.ts';
import { freePort } from '../free-port.ts';
import { patienceMs, until } from '../patience.ts';
import type { Json } from '../replication/harness/js-client.ts';
import { ProcessJsCluster, type ProcessJsNode } from '../replication/harness/process-js-cluster.ts';
import { doctor } from './doctor.ts';

const urlOf = ({ ports }: ProcessJsNode): string => `http://127.0.0.1:${ports.http}`;
const text = async (node: ProcessJsNode, path: string) => (await fetch(urlOf(node) + path)).text();
const read = async (node: ProcessJsNode, path: string): Promise<Json> =>
  JSON.parse(await text(node, path));

const oddName = '<b&"\u001b[31m\u202e';

test('a cluster of three', async (t) => {
  const cluster = await ProcessJsCluster.start(t, ['tnatsd', 'tnatsd', 'tnatsd'], {
    hasRouteLogin: true,
    own: (index) => `server_tags: [n${index + 1}], stalled_after: 1s`,
  });
  const [n1, n2, n3] = cluster.nodes as [ProcessJsNode, ProcessJsNode, ProcessJsNode];
  const client = await cluster.connect(n1);
  const addConsumer = (name: string, more = {}) =>
    client.api(
      `CONSUMER.CREATE.FAR.${Buffer.from(name).latin1Slice()}`,
      {
        stream_name: 'FAR',
        config: { durable_name: name, ack_policy: 'explicit', ...more },
      },
      { timeoutMs: patienceMs },
    );
  await client.api('STREAM.CREATE.FAR', {
    name: 'FAR',
    subjects: ['far.*'],
    placement: { tags: ['n2'] },
  });
  await addConsumer(oddName);

  await t.test('the doctor finds nothing, and says what it has not examined', async () => {
    assert.deepEqual(await doctor(urlOf(n1)), {
      code: 0,
      out: 'No findings on n1.\nServers not checked: n2, n3. Add their addresses, or set monitor_cluster: true.\n',
      err: '',
    });
  });

  await t.test('without a login a server tells nothing of what runs elsewhere', async () => {
    await client.store('far.canary', 'canary');
    await until(
      () => read(n2, '/findings'),
      ({ status }) => status === 'warning',
    );
    const query = `account=A&stream=FAR&consumer=${encodeURIComponent(oddName)}`;
    for (const name of ['streams', 'consumers', 'findings', 'receivers'])
      for (const args of ['', query])
        assert.equal((await read(n1, `/ui/${name}?${args}`)).total, 0);
    for (const path of ['/findings', '/metrics', '/ui/servers'])
      assert.doesNotMatch(await text(n1, path), /FAR/);
    assert.equal((await read(n1, '/ui/findings')).isPartial, true);
    assert.equal(
      (await fetch(`${urlOf(n1)}/findings`)).headers.get('access-control-allow-origin'),
      null,
    );
    assert.deepEqual(await read(n2, '/healthz'), { status: 'ok' });
  });

  await t.test('a user of the system account sees all, and no other user does', async () => {
    const subject = dashboardSubject((await read(n1, '/ui/status')).id);
    const admin = await cluster.connect(n1, 'SYS');
    assert.equal((await admin.ask(subject, 'streams?search=far')).data.rows[0].server, 'n2');
    assert.match((await admin.ask(subject, 'connections')).error, /ask for one of findings, /);
    assert.match((await admin.ask(subject, 'streams?sort=x')).error, /sort must be one of/);
    assert.equal(await client.ask(subject, 'streams'), undefined);
    // A server that reads the requests as they are written may never have many of them open.
    n1.pause();
    const asked = Array.from({ length: 4 * openRequestsMax }, () => admin.ask(subject, 'servers'));
    await new Promise(setImmediate);
    n1.resume();
    const flood = await Promise.all(asked);
    assert.ok(flood.some(({ error }) => error === 'too many requests'));
    assert.equal((await read(n1, '/ui/streams')).total, 0);
    admin.close();
  });

  await t.test(
    'monitor_cluster shows all to everybody, but no inbox, subject or payload',
    async () => {
      await addConsumer('waits', { deliver_policy: 'new' });
      client.subscribe('inbox.*', () => {});
      client.publish('$JS.API.CONSUMER.MSG.NEXT.FAR.waits', '1', {}, 'inbox.canary');
      n1.config += 'monitor_cluster: true\n';
      await n1.reload();
      await until(
        () => read(n1, '/ui/consumers?search=waits'),
        ({ rows }) => rows[0]?.waiting === 1,
      );
      const { scope, status, servers, findings } = await read(n1, '/findings');
      assert.deepEqual(
        [scope, status, servers.map(({ state }: Json) => state)],
        ['cluster', 'warning', Array(3).fill('examined')],
      );
      assert.deepEqual(findings, [
        {
          kind: 'consumer_not_pulled',
          severity: 'warning',
          account: 'A',
          stream: 'FAR',
          consumer: oddName,
          cause: `The consumer A > FAR > ${oddName} has 1 message waiting, and no client is pulling.`,
          remedy:
            'Start its client and check its permissions, or delete the consumer if nobody needs these messages.',
        },
      ]);
      for (const name of ['streams', 'consumers', 'receivers?account=A&stream=FAR&consumer=waits'])
        assert.match(await text(n1, `/ui/${name}`), /^(?!.*canary).*"total":[12]/);
      assert.doesNotMatch(await text(n1, '/metrics'), /FAR/);
    },
  );

  await t.test(
    'names stay text in the terminal and in metrics; what two servers find is told once',
    async () => {
      const { code, out } = await doctor(`${urlOf(n1)}/ui#streams`, `127.0.0.1:${n2.ports.http}`);
      assert.equal(code, 1);
      assert.equal(
        out,
        `WARNING   The consumer A > FAR > <b&"\\u001b[31m\\u202e has 1 message waiting, and no client is pulling.
          Start its client and check its permissions, or delete the consumer if nobody needs these messages.
1 finding on n1, n2, n3.\n`,
      );
      const json = (await doctor('--json', urlOf(n2))).out;
      assert.match(json, /^[ -~]+\n$/);
      assert.equal(JSON.parse(json).findings[0].consumer, oddName);
      const metrics = await text(n2, '/metrics');
      assert.ok(metrics.includes(`stream_name="FAR",consumer_name="<b&\\"\u001b[31m\u202e"} 1\n`));
      assert.match(metrics, /^tnatsd_findings\{.*kind="no_leader",severity="critical"\} 0$/m);
    },
  );

  await t.test('metrics count all findings, and name a bounded number', async () => {
    await Promise.all(Array.from({ length: seriesPerKindMax }, (_, i) => addConsumer(`c${i}`)));
    const metrics = await until(
      () => text(n2, '/metrics'),
      (all) =>
        all.includes(`kind="consumer_not_pulled",severity="warning"} ${seriesPerKindMax + 1}\n`),
    );
    assert.equal(metrics.match(/^tnatsd_finding\{/gm)?.length, seriesPerKindMax);
  });

  await t.test(
    'the doctor waits for what is suspected, on a server that nobody has asked before',
    async () => {
      await client.api('STREAM.CREATE.COPY', {
        name: 'COPY',
        mirror: { name: 'GONE' },
        placement: { tags: ['n3'] },
      });
      assert.match(
        (await doctor(urlOf(n3))).out,
        /^WARNING +The stream A > COPY receives nothing from its origin GONE/,
      );
      await client.api('STREAM.DELETE.COPY');
      // A survey serves all who ask within a second.
      await until(
        () => doctor(urlOf(n3)),
        ({ code }) => code === 0,
      );
    },
  );

  await t.test('the exit code is 3 when it cannot ask, and 2 for what is critical', async () => {
    const nobody = `127.0.0.1:${await freePort()}`;
    const refusals = [
      [[], /^Usage: /],
      [['--fast', urlOf(n1)], /^Usage: /],
      [[nobody], /connection refused/],
      [[urlOf(n3), nobody], /connection refused/],
      [[`${urlOf(n1)}/varz`], /did not return a list of findings \(404 Not Found\)/],
      [[n1.url.replace('nats://', '')], /does not speak HTTP: use the monitoring port/],
      [[n1.url], /specify the address of a monitoring port/],
    ] as const;
    for (const [args, reason] of refusals) {
      const { code, err } = await doctor(...args);
      assert.match(err, reason);
      assert.equal(code, 3);
    }
    await n2.kill();
    const { code, out } = await doctor(urlOf(n1));
    assert.match(
      out,
      /n2 is offline: there is no route to it\. As a result, 1 stream and 102 consumers are unavailable\.\n.*\nCRITICAL +The stream A > FAR is offline: its only copy is on n2/,
    );
    assert.equal(code, 2);
  });

  await t.test(
    'a stream stays a finding when the server with its only copy is removed',
    async () => {
      await cluster.metaLeader();
      const admin = await cluster.connect(n1, 'SYS');
      await admin.api('SERVER.REMOVE', { peer: 'n2' });
      const { code, out } = await until(
        () => doctor(urlOf(n1)),
        (report) => !report.out.includes('The server n2 is offline'),
      );
      assert.match(out, /^CRITICAL +The stream A > FAR is offline: its only copy is on n2/m);
      assert.equal(code, 2);
      admin.close();
    },
  );
  client.close();
});
